// What the subcommands of `cairn mirror` print.
#pragma once

#include <string>
#include <vector>

#include "apps/command.h"
#include "apps/output/command_result.h"
#include "broker/topic.h"
#include "mirror/run_stats.h"
#include "mirror/status.h"
#include "mirror/verify.h"

namespace cairn::apps {

// The sums over all topics; `error` is the first one, and `lag_ms` the largest.
mirror::TopicStats TotalOf(const mirror::RunStats& stats);
std::string MirrorProgressLine(const mirror::TopicStats& total, double seconds);

// These write to stdout.
void PrintMirrorSummary(const mirror::RunStats& stats, double seconds, const CommandResult& result,
                        OutputFormat format);
void PrintMirrorStatus(const mirror::MirrorStatus& status, OutputFormat format);
void PrintVerification(const mirror::Verification& verification, OutputFormat format);
void PrintPromoted(const std::vector<broker::TopicInfo>& topics, OutputFormat format);

}  // namespace cairn::apps
