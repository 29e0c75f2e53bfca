// Whether the chains in a store are whole: reads its objects and has archive::ChainVerifier judge.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "archive/chain_base.h"
#include "archive/chain_verifier.h"
#include "env/object_store.h"

namespace cairn::apps {

// The end of an object, or all of it: then its checksums are compared, too. Waits. Errors: of the
// store; DATA_LOSS saying what is wrong.
absl::StatusOr<archive::ObjectTail> ReadObject(env::ObjectStore& store,
                                               const env::ObjectInfo& object, bool deep);

// Reads every object whose name begins with `prefix`, of this topic or, for "", of all. Waits.
// Errors: of a list; what is wrong with an object is a finding.
absl::StatusOr<archive::ChainVerifier> VerifyStore(env::ObjectStore& store,
                                                   const std::string& prefix,
                                                   const std::string& topic, bool deep);

// Whether the parts of a base are there and follow each other; with `deep`, whether all their
// records are whole. Errors: DATA_LOSS naming the part; of the store.
absl::Status CheckBase(env::ObjectStore& store, const std::string& chain_folder,
                       const archive::ChainBase& base, bool deep);

}  // namespace cairn::apps
