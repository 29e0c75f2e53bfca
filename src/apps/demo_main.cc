// cairn-demo: the whole server, and the four other commands that scripts/demo runs. A first build
// reaches the demo sooner without the tools. The program `cairn` reuses every object of this one.

#include <array>

#include "apps/program.h"

int main(int argc, char** argv) {
  namespace apps = cairn::apps;
  static constexpr std::array kCommands = {apps::AddServerCommand, apps::AddProduceCommand,
                                           apps::AddConsumeCommand, apps::AddTopicCommand,
                                           apps::AddLogCommand};
  return apps::RunProgram(kCommands, argc, argv);
}
