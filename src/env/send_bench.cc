// The sender's CPU time for ways to verify cached batches of 16 kB, and send each with a new header
// over loopback. Writes to the temporary directory (TMPDIR).
#include <benchmark/benchmark.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/crc32c.h"
#include "env/temporary_directory_testing.h"

namespace cairn::env {
namespace {

constexpr ssize_t kHeader = 61;
constexpr ssize_t kBatch = 16 << 10;
constexpr ssize_t kRead = 1 << 20;
constexpr ssize_t kFile = 240 * kRead;

enum class Load : uint8_t { kNothing, kCopy, kMap };
enum class Send : uint8_t { kWritev, kSendfile };

// Returns a socket whose bytes `receiver` discards until it is closed.
int ConnectTo(std::jthread& receiver) {
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  const int sender = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in loopback{};
  loopback.sin_family = AF_INET;
  loopback.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* const address = reinterpret_cast<sockaddr*>(&loopback);
  socklen_t size = sizeof(loopback);
  CAIRN_CHECK(::bind(listener, address, size) == 0 && ::listen(listener, 1) == 0 &&
                  ::getsockname(listener, address, &size) == 0 &&
                  ::connect(sender, address, size) == 0,
              "cannot connect");
  receiver = std::jthread([accepted = ::accept(listener, nullptr, nullptr)] {
    std::string bytes(kRead, '\0');
    while (::read(accepted, bytes.data(), bytes.size()) > 0) continue;
    ::close(accepted);
  });
  ::close(listener);
  return sender;
}

void VerifyAndSend(int file, off_t position, char* bytes, int socket, Send how) {
  static std::string header(kHeader, 'h');
  std::vector<iovec> parts;
  for (ssize_t at = kHeader; at < kRead; at += kBatch) {
    constexpr ssize_t kBody = kBatch - kHeader;
    benchmark::DoNotOptimize(base::Crc32c({bytes + at, kBody}));
    if (how == Send::kWritev) {
      parts.push_back({header.data(), kHeader});
      parts.push_back({bytes + at, kBody});
      continue;
    }
    off_t from = position + at;
    CAIRN_CHECK(::send(socket, header.data(), kHeader, MSG_MORE) == kHeader &&
                    ::sendfile(socket, file, &from, kBody) == kBody,
                "cannot send");
  }
  CAIRN_CHECK(
      parts.empty() || ::writev(socket, parts.data(), static_cast<int>(parts.size())) == kRead,
      "cannot send");
}

void Serve(benchmark::State& state, Load load, Send how) {
  const TemporaryDirectory directory;
  const int file = ::open(directory.Join("store").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  std::string response(24 * kRead, 'x');
  for (ssize_t at = 0; at < kFile; at += kBatch)
    CAIRN_CHECK(::write(file, response.data(), kBatch) == kBatch, "cannot write");
  std::jthread receiver;
  const int socket = ConnectTo(receiver);
  for (off_t position = 0; state.KeepRunning(); position = (position + kRead) % kFile) {
    if (load == Load::kNothing) {
      off_t from = position;
      CAIRN_CHECK(::sendfile(socket, file, &from, kRead) == kRead, "cannot send");
    } else if (load == Load::kCopy) {
      char* const bytes = response.data() + position % std::ssize(response);
      CAIRN_CHECK(::pread(file, bytes, kRead, position) == kRead, "cannot read");
      VerifyAndSend(file, position, bytes, socket, how);
    } else {
      void* const bytes =
          ::mmap(nullptr, kRead, PROT_READ, MAP_SHARED | MAP_POPULATE, file, position);
      CAIRN_CHECK(bytes != MAP_FAILED, "cannot map");
      VerifyAndSend(file, position, static_cast<char*>(bytes), socket, how);
      ::munmap(bytes, kRead);
    }
  }
  ::close(socket);
  ::close(file);
  state.SetBytesProcessed(state.iterations() * kRead);
}

BENCHMARK_CAPTURE(Serve, pread_writev_as_cairn, Load::kCopy, Send::kWritev);
BENCHMARK_CAPTURE(Serve, pread_sendfile, Load::kCopy, Send::kSendfile);
BENCHMARK_CAPTURE(Serve, mmap_writev, Load::kMap, Send::kWritev);
BENCHMARK_CAPTURE(Serve, mmap_sendfile, Load::kMap, Send::kSendfile);
BENCHMARK_CAPTURE(Serve, unverified_as_kafka, Load::kNothing, Send::kSendfile);

}  // namespace
}  // namespace cairn::env

BENCHMARK_MAIN();
