#include "transactions/connection_order.h"

namespace cairn::transactions {

int64_t OpenedOnOtherClock(int64_t reading_ns, int64_t age_ns) {
  return reading_ns - age_ns - age_ns / 1000;
}

bool ConnectionOrder::IsLast(const Origin& origin) const {
  return origin.connection == connection_ && origin.process == process_;
}

bool ConnectionOrder::Accepts(const Origin& origin) const {
  return origin.connection == 0 || IsLast(origin) || since_ns_ == INT64_MIN ||
         origin.opened_ns > since_ns_;
}

void ConnectionOrder::Note(const Origin& origin, int64_t now_ns) {
  if (origin.connection == 0 || IsLast(origin)) return;
  process_ = origin.process;
  connection_ = origin.connection;
  since_ns_ = now_ns;
}

}  // namespace cairn::transactions
