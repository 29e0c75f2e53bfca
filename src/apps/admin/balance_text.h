// The output of `cairn cluster balance` and `cairn cluster moves`.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "cairn/balance.h"

namespace cairn::apps {

// Indented lines, with each column as wide as its widest cell.
std::string AlignedRows(const std::vector<std::vector<std::string>>& rows);

std::string BalanceText(const BalanceInfo& balance);
std::string MovesText(const BalanceInfo& balance);

nlohmann::ordered_json ToJson(const BalanceInfo& balance);
nlohmann::ordered_json ToJson(const std::vector<MoveInfo>& moves);

}  // namespace cairn::apps
