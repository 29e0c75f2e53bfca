#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "base/status_macros.h"
#include "schemas/formats/avro.h"
#include "schemas/formats/comparison.h"

namespace cairn::schemas {
namespace {

using decoding::AvroType;
using AvroKind = AvroType::Kind;

bool IsPromotion(AvroKind from, AvroKind to) {
  const auto is_text = [](AvroKind kind) {
    return kind == AvroKind::kBytes || kind == AvroKind::kString;
  };
  // int, long, float and double are declared in this order.
  return (from >= AvroKind::kInt && from < to && to <= AvroKind::kDouble) ||
         (is_text(from) && is_text(to));
}

// Unnamed types have the name of their kind.
bool NamesMatch(const AvroType& reader, std::string_view written) {
  const std::string_view name = reader.name;
  const std::string_view space = name.substr(0, name.rfind('.') + 1);
  if (name.substr(space.size()) == written.substr(written.rfind('.') + 1)) return true;
  return std::ranges::any_of(reader.aliases, [&](std::string_view alias) {
    if (alias.starts_with('.')) return alias.substr(1) == written;
    if (alias.find('.') != alias.npos) return alias == written;
    return written.starts_with(space) && written.substr(space.size()) == alias;
  });
}

class AvroResolution {
 public:
  explicit AvroResolution(Budget& budget) : budget_(budget) {}

  absl::Status Resolve(const AvroType& reader, const AvroType& writer, size_t depth) {
    CAIRN_RETURN_IF_ERROR(budget_.Spend(1 + reader.aliases.size(), ++depth));
    if (writer.kind == AvroKind::kUnion) {
      for (const AvroType* branch : writer.of) {
        CAIRN_RETURN_IF_ERROR(Resolve(reader, *branch, depth));
      }
      return absl::OkStatus();
    }
    if (reader.kind == AvroKind::kUnion) return AnyBranch(reader, writer, depth);
    if (!Matches(reader, writer)) {
      return Incompatible(Quoted(writer.name), " cannot be read as ", Quoted(reader.name));
    }
    if (reader.scale && writer.scale && reader.scale != writer.scale) {
      return Incompatible("a decimal of scale ", *writer.scale, " cannot be read with scale ",
                          *reader.scale);
    }
    if (reader.size != writer.size) {
      return Incompatible(writer.size, " fixed bytes cannot be read as ", reader.size);
    }
    if (reader.kind == AvroKind::kArray || reader.kind == AvroKind::kMap) {
      return Resolve(*reader.of.front(), *writer.of.front(), depth);
    }
    if (reader.kind != AvroKind::kEnum && reader.kind != AvroKind::kRecord) return absl::OkStatus();
    return verdicts_.Decide({&reader, &writer}, [&]() -> absl::Status {
      CAIRN_RETURN_IF_ERROR(budget_.Spend(reader.names.size() + writer.names.size()));
      return reader.kind == AvroKind::kEnum ? Symbols(reader, writer)
                                            : Fields(reader, writer, depth);
    });
  }

 private:
  static bool Matches(const AvroType& reader, const AvroType& writer) {
    return reader.kind == writer.kind ? NamesMatch(reader, writer.name)
                                      : IsPromotion(writer.kind, reader.kind);
  }

  absl::Status AnyBranch(const AvroType& reader, const AvroType& writer, size_t depth) {
    absl::Status verdict =
        Incompatible("the reader's union has no branch for ", Quoted(writer.name));
    for (const AvroType* branch : reader.of) {
      CAIRN_RETURN_IF_ERROR(budget_.Spend(1 + branch->aliases.size()));
      if (Matches(*branch, writer)) verdict = Resolve(*branch, writer, depth);
      if (verdict.ok()) break;
    }
    return verdict;
  }

  static absl::Status Symbols(const AvroType& reader, const AvroType& writer) {
    const std::set<std::string_view> known(reader.names.begin(), reader.names.end());
    for (const std::string& symbol : writer.names) {
      if (reader.has_default || known.contains(symbol)) continue;
      return Incompatible("the reader's enum has neither the symbol ", Quoted(symbol),
                          " nor a default");
    }
    return absl::OkStatus();
  }

  absl::Status Fields(const AvroType& reader, const AvroType& writer, size_t depth) {
    std::map<std::string_view, size_t> written;
    for (size_t i = 0; i < writer.names.size(); ++i) written[writer.names[i]] = i;
    for (size_t i = 0; i < reader.names.size(); ++i) {
      const AvroType::Field& field = reader.fields[i];
      CAIRN_RETURN_IF_ERROR(budget_.Spend(field.aliases.size()));
      std::set<size_t> sources;
      const auto look_for = [&](const std::string& name) {
        if (const auto found = written.find(name); found != written.end()) {
          sources.insert(found->second);
        }
      };
      look_for(reader.names[i]);
      std::ranges::for_each(field.aliases, look_for);
      absl::Status verdict;
      if (sources.size() > 1) {
        verdict = Incompatible("its name and aliases match several fields of the writer");
      } else if (!sources.empty()) {
        verdict = Resolve(*reader.of[i], *writer.of[*sources.begin()], depth);
      } else if (field.default_json.empty()) {
        verdict = Incompatible("the writer lacks this field, and the reader has no default for it");
      }
      CAIRN_RETURN_IF_ERROR(Within(reader.names[i], verdict));
    }
    return absl::OkStatus();
  }

  Budget& budget_;
  Verdicts<std::pair<const AvroType*, const AvroType*>> verdicts_;
};

}  // namespace

absl::Status AvroAccepts(const AvroType& reader, const AvroType& writer, Budget& budget) {
  return AvroResolution(budget).Resolve(reader, writer, 0);
}

}  // namespace cairn::schemas
