// Which protocol a connection to the RPC port speaks, told from its first bytes.
#pragma once

#include <string_view>

namespace cairn::port {

enum class Protocol {
  kUndecided,  // the bytes are a proper prefix of something known: read on
  kGrpc,       // "PRI ", the start of the HTTP/2 preface (RFC 9113 section 3.4)
  kHttp,       // four capital letters or three and a space: a method (RFC 9110, section 9.1)
  kKafka,      // 0x00: the length of a request, which says its API and version next
  kPeer,       // 0x01, or 0xA0 to 0xAF for a lane: another node's Raft connection
  kTls,        // 0x16: a TLS handshake record; its ClientHello says more (client_hello.h)
  kUnknown,    // anything else
};

// Looks at the first up to eight bytes. Undecided for less than four, and for less than eight when
// they may be Kafka's. That there are no more: its requests begin with a length of four bytes, the
// first of which is 0 below 16 MiB, and no other protocol here begins so.
Protocol DetectProtocol(std::string_view first_bytes);

}  // namespace cairn::port
