#include "sim/clients/loss_writer.h"

#include <algorithm>

#include "log/records.h"

namespace cairn::sim {

LossWriter::LossWriter(SimCluster& cluster, Machine& machine, GroupId group,
                       size_t transactional_ids)
    : cluster_(cluster), world_(cluster.world()), machine_(machine), group_(group) {
  for (size_t i = 0; i < transactional_ids; ++i)
    producers_.push_back({.id = base::StrCat("loss-", i), .bumps_epoch = i % 2 == 1});
}

void LossWriter::Run(int64_t steps) {
  for (; steps > 0 && !world_.failed(); --steps) {
    const size_t chosen = world_.dice.Below(producers_.size() + 1);
    if (chosen == producers_.size()) {
      WritePlain();
    } else if (Producer& producer = producers_[chosen];
               producer.open.empty() || world_.Chance(300)) {
      WriteInTransaction(producer);
    } else {
      End(producer, world_.Chance(600));
    }
  }
}

std::pair<std::string, bool> LossWriter::Write(const Producer* producer, int64_t number) {
  const std::string key = base::StrCat("loss-", records_.size());
  Record& record = records_[key];
  log::BatchBuilder builder;
  builder.Add(key, "value", world_.clock.WallMs());
  log::Batch batch = builder.Take();
  if (producer != nullptr) {
    record = {.offset = {}, .expected = Expected::kAbsent, .transactional_id = producer->id};
    batch.producer_id = producer->epoch.id;
    batch.producer_epoch = producer->epoch.epoch;
    batch.base_sequence = producer->sequence;
    batch.transaction = {log::TransactionRole::kRecords, number};
  }
  const Offset floor = cluster_.history().Floor(group_);
  const auto result = AwaitResult<broker::ProduceResult>(world_, [&](const auto& done) {
    machine_.node().OpenPartition(group_)->Produce(batch, std::nullopt, done);
  });
  if (!result.ok()) return {key, false};
  record.offset = result->base_offset;
  cluster_.history().Acknowledged(group_, batch, result->base_offset, result->duplicate, floor);
  return {key, true};
}

bool LossWriter::WritePlain() {
  const auto [key, is_acknowledged] = Write(nullptr, 0);
  if (is_acknowledged) records_[key].expected = Expected::kPresent;
  return is_acknowledged;
}

std::optional<transactions::Answer> LossWriter::Ask(Producer& producer,
                                                    transactions::Request request) {
  request.id = producer.id;
  request.producer = std::exchange(producer.epoch, {});
  const auto answer = AwaitResult<transactions::Answer>(
      world_, [&](const auto& done) { machine_.transactions().Ask(request, done); });
  if (!answer.ok() || answer->error != kafka::ErrorCode::kNone) {
    producer.open.clear();
    return std::nullopt;
  }
  if (answer->producer != request.producer) producer.sequence = 0;
  producer.epoch = answer->producer;
  return *answer;
}

void LossWriter::WriteInTransaction(Producer& producer) {
  if (producer.epoch.id < 0 && !Ask(producer, {.id = {}, .timeout_ms = 600'000})) return;
  const auto added =
      Ask(producer, {.operation = transactions::Operation::kAdd, .id = {}, .partitions = {group_}});
  if (!added) return;
  const auto [key, is_acknowledged] = Write(&producer, added->number);
  producer.open.push_back(key);
  ++producer.sequence;
  if (!is_acknowledged) producer = {.id = producer.id, .bumps_epoch = producer.bumps_epoch};
}

void LossWriter::End(Producer& producer, bool commit) {
  const std::vector<std::string> keys = std::exchange(producer.open, {});
  const auto ended = Ask(producer, {.operation = transactions::Operation::kEnd,
                                    .id = {},
                                    .commit = commit,
                                    .bumps_epoch = producer.bumps_epoch});
  if (!commit) return;
  for (const std::string& key : keys)
    records_[key].expected = ended ? Expected::kPresent : Expected::kEither;
}

void LossWriter::EndAll() {
  for (Producer& producer : producers_) {
    if (!producer.open.empty()) End(producer, world_.Chance(500));
  }
}

// Each id must be usable again.
void LossWriter::CommitAll() {
  constexpr int kAttempts = 30;
  for (Producer& producer : producers_) {
    for (int attempt = 1; !world_.failed(); ++attempt) {
      WriteInTransaction(producer);
      if (!producer.open.empty()) End(producer, /*commit=*/true);
      if (producer.epoch.id >= 0) break;
      if (attempt == kAttempts) world_.Find(producer.id + " cannot commit after the loss");
      world_.fabric.RunFor(kSecond / 2);
    }
  }
}

void LossWriter::NoteLoss(const cluster::LossDecision& named) {
  for (auto& [key, record] : records_) {
    // The archive knows the outcomes of its records.
    const bool may_be_partial =
        !record.transactional_id.empty() && !named.archived_end &&
        (!named.transactions_error.empty() ||
         std::ranges::contains(named.transactions, record.transactional_id));
    if (record.expected == Expected::kPresent &&
        (may_be_partial || record.offset >= named.committed_end()))
      record.expected = Expected::kEither;
  }
}

void LossWriter::Judge(Offset from, const std::set<std::string>& keys) const {
  for (const auto& [key, record] : records_) {
    const bool is_due = record.expected == Expected::kPresent && record.offset >= from;
    if (!is_due && record.expected != Expected::kAbsent) continue;
    world_.coverage.Judged("record-after-loss");
    if (keys.contains(key) == is_due) continue;
    world_.Find(base::StrCat("after an accepted loss, a reader from offset ", from.value(),
                             is_due ? " misses " : " gets the uncommitted ", key, " of offset ",
                             record.offset.value()));
  }
}

}  // namespace cairn::sim
