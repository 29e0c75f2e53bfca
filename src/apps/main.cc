// cairn: one program for the server, the client commands and the tools.

#include <csignal>

#include "apps/command.h"
#include "base/malloc_tuning.h"
#include "otel/grpc_log.h"

int main(int argc, char** argv) {
  cairn::base::TuneMalloc();
  // A closed pipe is a write error, not a reason to die silently.
  std::signal(SIGPIPE, SIG_IGN);
  // gRPC's important messages are in the errors of its calls; the server logs the rest.
  cairn::otel::SetGrpcLogSink(nullptr);
  return cairn::apps::RunCommandLine(argc, argv);
}
