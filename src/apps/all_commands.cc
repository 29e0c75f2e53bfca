#include <array>

#include "apps/program.h"

namespace cairn::apps {

Commands AllCommands() {
  static constexpr std::array kCommands = {
      AddServerCommand,  AddProduceCommand, AddConsumeCommand, AddTopicCommand,  AddGroupCommand,
      AddClusterCommand, AddBackupCommand,  AddRestoreCommand, AddTopCommand,    AddDebugCommand,
      AddLogCommand,     AddCertsCommand,   AddArchiveCommand, AddAclCommand,    AddUserCommand,
      AddBenchCommand,   AddSimCommand,     AddDocsCommand,    AddVersionCommand};
  return kCommands;
}

}  // namespace cairn::apps
