// cairn: one program for the server, the client commands and the tools.

#include <csignal>

#include "apps/command.h"
#include "base/malloc_tuning.h"
#include "otel/grpc_log.h"

int main(int argc, char** argv) {
  cairn::base::TuneMalloc();
  // A reader that goes away is an error of the write, not a reason to die without a word.
  std::signal(SIGPIPE, SIG_IGN);
  // What matters of gRPC's words is in the errors of its calls; the server logs the rest.
  cairn::otel::SetGrpcLogSink(nullptr);
  return cairn::apps::RunCommandLine(argc, argv);
}
