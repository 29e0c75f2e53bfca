// cairn: one program for the server, the client commands and the tools.

#include "apps/program.h"

int main(int argc, char** argv) { return cairn::apps::RunProgram(argc, argv); }
