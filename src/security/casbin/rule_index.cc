#include "security/casbin/rule_index.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace cairn::security::casbin {

RuleIndex::RuleIndex(const Program& matcher, const Policy& policy) : policy_(policy) {
  if (matcher.policy == kAnyVariant) return;
  // The operands of `a && b && c` from the left; behind one that may fail nothing may be left out.
  std::vector<uint32_t> operands;
  uint32_t node = matcher.root();
  for (; matcher.nodes[node].op == Op::kAnd; node = matcher.nodes[node].a) {
    operands.push_back(matcher.nodes[node].b);
  }
  operands.push_back(node);
  std::reverse(operands.begin(), operands.end());
  for (const uint32_t operand : operands) {
    if (!AddKey(matcher, operand)) break;
  }
  const RuleTable& table = policy.tables()[static_cast<size_t>(matcher.policy)];
  for (Key& key : keys_) Fill(key, table);
}

bool RuleIndex::AddKey(const Program& matcher, uint32_t index) {
  const Node& node = matcher.nodes[index];
  if (node.op == Op::kEqualColumns) {
    keys_.push_back({.request = node.a, .policy = node.b});
    return true;
  }
  if (node.op == Op::kOr) return AddWildcardKey(matcher, node);
  if (node.op == Op::kKeyMatch) {
    const Node& text = matcher.nodes[node.a];
    const Node& pattern = matcher.nodes[node.b];
    if (node.function != Function::kKeyMatch || text.op != Op::kRequest ||
        pattern.op != Op::kPolicy) {
      return false;
    }
    keys_.push_back({.request = text.a, .policy = pattern.a, .is_key_match = true});
    return true;
  }
  if (node.op != Op::kRole) return false;
  const auto operand = [&](uint32_t i) { return matcher.nodes[matcher.operands[node.b + i]]; };
  for (uint32_t i = 0; i < node.c; ++i) {
    if (operand(i).op != Op::kRequest && operand(i).op != Op::kPolicy) return false;
  }
  if (operand(0).op != Op::kRequest || operand(1).op != Op::kPolicy) return true;
  Key key{.request = operand(0).a, .policy = operand(1).a, .graph = node.a};
  if (node.c == 3) {
    if (operand(2).op != Op::kRequest) return true;
    key.domain = operand(2).a;
  }
  keys_.push_back(std::move(key));
  return true;
}

// `KEY || p.x == "text"`, in any order, where KEY compares p.x.
bool RuleIndex::AddWildcardKey(const Program& matcher, const Node& either) {
  for (const auto& [key, other] : {std::pair(either.a, either.b), std::pair(either.b, either.a)}) {
    const Node& equal = matcher.nodes[other];
    if (equal.op != Op::kEqual || matcher.nodes[key].op == Op::kOr) continue;
    const bool text_is_left = matcher.nodes[equal.a].op == Op::kText;
    const Node& text = matcher.nodes[text_is_left ? equal.a : equal.b];
    const Node& column = matcher.nodes[text_is_left ? equal.b : equal.a];
    if (text.op != Op::kText || column.op != Op::kPolicy) continue;
    const size_t before = keys_.size();
    if (!AddKey(matcher, key)) return false;
    if (keys_.size() == before) return true;
    keys_.back().wildcard = policy_.symbols().Find(matcher.texts[text.a]);
    if (keys_.back().policy != column.a) keys_.pop_back();
    return true;
  }
  return false;
}

void RuleIndex::Fill(Key& key, const RuleTable& table) const {
  key.first.assign(policy_.symbols().size() + 1, 0);
  for (size_t rule = 0; rule < table.size(); ++rule) ++key.first[table.rule(rule)[key.policy] + 1];
  for (size_t i = 1; i < key.first.size(); ++i) key.first[i] += key.first[i - 1];
  std::vector<uint32_t> next(key.first.begin(), key.first.end() - 1);
  key.rules.resize(table.size());
  for (size_t rule = 0; rule < table.size(); ++rule) {
    key.rules[next[table.rule(rule)[key.policy]]++] = static_cast<uint32_t>(rule);
  }
  if (!key.is_key_match) return;
  for (Symbol symbol = 0; symbol < policy_.symbols().size(); ++symbol) {
    const std::string_view pattern = policy_.symbols().Text(symbol);
    const size_t star = pattern.find('*');
    if (star == std::string_view::npos || key.With(symbol).empty()) continue;
    key.prefixes.emplace(pattern.substr(0, star), symbol);
    key.prefix_lengths.insert(star);
  }
}

std::span<const uint32_t> RuleIndex::Key::With(Symbol symbol) const {
  if (symbol == kNoSymbol) return {};
  return std::span(rules).subspan(first[symbol], first[symbol + 1] - first[symbol]);
}

std::span<const Symbol> RuleIndex::RolesFor(const Key& key, Evaluator& evaluator) const {
  const Symbol name = evaluator.RequestSymbol(key.request);
  const Symbol domain =
      key.domain == kNoDomain ? policy_.no_domain() : evaluator.RequestSymbol(key.domain);
  if (name == kNoSymbol || domain == kNoSymbol) return {};
  return policy_.roles()[key.graph].RolesOf(name, domain);
}

template <typename Visit>
void RuleIndex::ForEachMatch(const Key& key, Evaluator& evaluator,
                             std::span<const RequestValue> request, Visit visit) const {
  const std::span<const Symbol> roles =
      key.graph == kNoGraph ? std::span<const Symbol>() : RolesFor(key, evaluator);
  if (roles.empty()) visit(evaluator.RequestSymbol(key.request));
  for (const Symbol role : roles) visit(role);
  visit(key.wildcard);
  const std::string_view text = request[key.request].text;
  for (const size_t length : key.prefix_lengths) {
    if (length > text.size()) break;
    const auto [first, end] = key.prefixes.equal_range(text.substr(0, length));
    for (auto one = first; one != end; ++one) visit(one->second);
  }
}

bool RuleIndex::Candidates(Evaluator& evaluator, std::span<const RequestValue> request,
                           std::vector<uint32_t>& rules) const {
  if (keys_.empty()) return false;
  for (const RequestValue& value : request) {
    if (value.object != nullptr) return false;  // comparing one is an error, which must be met
  }
  const Key* best = nullptr;
  size_t best_size = std::numeric_limits<size_t>::max();
  for (const Key& key : keys_) {
    size_t size = 0;
    ForEachMatch(key, evaluator, request, [&](Symbol value) { size += key.With(value).size(); });
    if (size >= best_size) continue;
    best = &key;
    best_size = size;
  }
  rules.clear();
  rules.reserve(best_size);
  ForEachMatch(*best, evaluator, request, [&](Symbol value) {
    const auto found = best->With(value);
    rules.insert(rules.end(), found.begin(), found.end());
  });
  if (!std::ranges::is_sorted(rules)) std::ranges::sort(rules);
  rules.erase(std::unique(rules.begin(), rules.end()), rules.end());
  return true;
}

}  // namespace cairn::security::casbin
