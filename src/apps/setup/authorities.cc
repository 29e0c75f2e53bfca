#include "apps/setup/authorities.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/time/time.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/files.h"
#include "env/posix.h"

namespace cairn::apps {
namespace {

using security::Certificate;
using security::Certificates;

constexpr char kCurrentCa[] = "certs";
constexpr char kNextCa[] = "certs-next";
constexpr char kPreviousCa[] = "certs-previous";
constexpr char kRetiredCaPrefix[] = "certs-retired-";

bool HasCertificate(const Certificates& all, const Certificate& one) {
  return std::ranges::contains(all, one);
}

// The date, and digits that tell the rotations of one day apart.
std::string NewRotationLabel(int64_t now_s) {
  const absl::Time now = absl::FromUnixSeconds(now_s);
  const auto random = static_cast<uint32_t>(env::SystemRandom().Next());
  return base::StrCat(absl::FormatTime("%Y-%m-%d-", now, absl::UTCTimeZone()),
                      absl::Hex(random, absl::kZeroPad8));
}

absl::StatusOr<Certificate> ReadSigner(const ClusterDirectory& directory, const std::string& ca) {
  CAIRN_ASSIGN_OR_RETURN(const Certificates all, ReadCertificateFile(directory, ca + "/ca.pem"));
  return all.front();
}

absl::StatusOr<RotationStep> FindLastStep(ClusterDirectory& directory) {
  CAIRN_ASSIGN_OR_RETURN(const bool has_current, directory.Has(kCurrentCa));
  CAIRN_ASSIGN_OR_RETURN(const bool has_next, directory.Has(kNextCa));
  CAIRN_ASSIGN_OR_RETURN(const bool has_previous, directory.Has(kPreviousCa));
  const bool is_between_renames = !has_current && has_next && has_previous;
  if (is_between_renames) CAIRN_RETURN_IF_ERROR(directory.Rename(kNextCa, kCurrentCa));

  if (has_previous) return RotationStep::kSwitch;
  return has_next ? RotationStep::kTrust : RotationStep::kFinish;
}

// After a switch, each name has two valid certificates, and `cairn certs revoke` of 0.7 knows only
// one.
absl::Status RevokePreviousCertificates(const ClusterDirectory& directory) {
  CertificateDirectory previous = directory.CertificatesIn(kPreviousCa);
  CAIRN_ASSIGN_OR_RETURN(const auto before, previous.ListIssued());
  CAIRN_ASSIGN_OR_RETURN(const auto now, directory.CertificatesIn(kCurrentCa).ListIssued());

  std::vector<std::string> names;
  for (const auto& [name, issued] : before) {
    const auto successor = now.find(name);
    const bool is_revoked_now = successor != now.end() && successor->second.is_revoked;
    if (is_revoked_now && !issued.is_revoked) names.push_back(name);
  }
  if (names.empty()) return absl::OkStatus();
  return previous.Revoke(names, kClusterNodeDays).status();
}

absl::Status AddOwnAuthority(const ClusterDirectory& directory, const std::string& ca,
                             Authorities& authorities) {
  CAIRN_ASSIGN_OR_RETURN(authorities.own.emplace_back(), ReadSigner(directory, ca));
  CAIRN_ASSIGN_OR_RETURN(const auto list, directory.CertificatesIn(ca).UpdateLastingList());
  authorities.own_lists += list.pem;
  authorities.has_revoked |= list.revoked > 0;
  return absl::OkStatus();
}

absl::Status AddRetiredAuthorities(const ClusterDirectory& directory, Authorities& authorities) {
  CAIRN_ASSIGN_OR_RETURN(const auto entries, directory.fs().List(directory.path()));
  for (const env::DirectoryEntry& entry : entries) {
    if (!entry.is_directory || !entry.name.starts_with(kRetiredCaPrefix)) continue;
    CAIRN_ASSIGN_OR_RETURN(authorities.retired.emplace_back(), ReadSigner(directory, entry.name));
  }
  return absl::OkStatus();
}

absl::Status AddSiteAuthorities(const ClusterDirectory& directory, Authorities& authorities) {
  const auto entries = directory.fs().List(directory.PathOf("sites"));
  if (absl::IsNotFound(entries.status())) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(entries.status());

  for (const env::DirectoryEntry& entry : *entries) {
    if (!entry.name.ends_with(".pem")) continue;
    const std::string file = "sites/" + entry.name;
    CAIRN_ASSIGN_OR_RETURN(const Certificates of_site, ReadCertificateFile(directory, file));
    authorities.of_sites.insert(authorities.of_sites.end(), of_site.begin(), of_site.end());
    CAIRN_ASSIGN_OR_RETURN(const std::string text, directory.Read(file));
    authorities.site_lists += text;
  }
  return absl::OkStatus();
}

// Revocation lists name their CA only by its subject, so the new one must differ.
absl::Status CreateNextAuthority(const ClusterDirectory& directory) {
  const std::string name = "cairn CA " + NewRotationLabel(directory.now_s());
  return directory.CertificatesIn(kNextCa).Init(name, kClusterAuthorityDays).status();
}

absl::Status SwitchAuthority(ClusterDirectory& directory) {
  CAIRN_ASSIGN_OR_RETURN(const auto issued, directory.CertificatesIn(kCurrentCa).ListIssued());
  CertificateDirectory next = directory.CertificatesIn(kNextCa);
  for (const auto& [name, one] : issued) {
    // A rotation does not extend the access of a client.
    const bool is_node = std::ranges::contains(directory.nodes(), name, &DefinedNode::name);
    const int64_t not_after_s =
        is_node ? next.AfterDays(kClusterNodeDays) : one.certificate.not_after_s;
    const bool has_access = is_node || (!one.is_revoked && not_after_s > directory.now_s());
    if (has_access) CAIRN_RETURN_IF_ERROR(next.Reissue(name, one.certificate.pem, not_after_s));
  }

  // Clients read this file at any moment, so it is complete before it takes its place.
  CAIRN_ASSIGN_OR_RETURN(Certificates trusted, ReadCertificateFile(directory, "certs/ca.pem"));
  CAIRN_ASSIGN_OR_RETURN(const Certificate signer, ReadSigner(directory, kNextCa));
  std::erase(trusted, signer);
  CAIRN_RETURN_IF_ERROR(env::ReplaceFile(directory.fs(), directory.PathOf("certs-next/ca.pem"),
                                         signer.pem + JoinPem(trusted)));

  CAIRN_RETURN_IF_ERROR(directory.Rename(kCurrentCa, kPreviousCa));
  return directory.Rename(kNextCa, kCurrentCa);
}

// The trusted CAs of the cluster's directory of which `path` is one, the newest first.
absl::StatusOr<std::vector<CertificateDirectory>> OpenRotatingAuthorities(env::FileSystem& fs,
                                                                          const std::string& path,
                                                                          int64_t now_s) {
  constexpr std::string_view kNewestFirst[] = {kNextCa, kCurrentCa, kPreviousCa};
  std::vector<CertificateDirectory> authorities;
  std::error_code error;  // the revocation itself reports it
  const std::filesystem::path own = std::filesystem::canonical(path, error);
  if (error || !std::ranges::contains(kNewestFirst, own.filename().string())) return authorities;

  const auto password = fs.Stat(own.parent_path() / "admin-password");
  if (absl::IsNotFound(password.status())) return authorities;
  CAIRN_RETURN_IF_ERROR(password.status());
  for (const std::string_view name : kNewestFirst) {
    const std::filesystem::path sibling = own.parent_path() / name;
    const auto info = fs.Stat(sibling);
    if (absl::IsNotFound(info.status())) continue;
    CAIRN_RETURN_IF_ERROR(info.status());
    authorities.emplace_back(fs, sibling == own ? path : sibling.string(), now_s);
  }
  return authorities;
}

// Adds the serial numbers that `argument` stands for to the list of each CA.
absl::Status AddSerialsOf(const std::string& argument,
                          std::vector<CertificateDirectory>& authorities,
                          std::vector<std::vector<std::string>>& serials) {
  bool is_found = false;
  absl::Status first_error;
  std::string name = argument;
  for (size_t i = 0; i < authorities.size(); ++i) {
    CAIRN_ASSIGN_OR_RETURN(std::vector<std::string> found, authorities[i].SerialsOfName(name));
    if (found.empty() && !is_found) {
      absl::StatusOr<CertificateDirectory::Revocation> file =
          authorities[i].FindRevocation(argument);
      // Another CA may have signed the file.
      if (!absl::IsNotFound(file.status()) && !absl::IsInvalidArgument(file.status()))
        CAIRN_RETURN_IF_ERROR(file.status());
      first_error.Update(file.status());
      if (!file.ok()) continue;
      found = std::move(file->serials);
      name = std::move(file->name);
    }
    is_found = true;
    serials[i].insert(serials[i].end(), found.begin(), found.end());
  }
  return is_found ? absl::OkStatus() : first_error;
}

}  // namespace

bool Authorities::IsOwn(const Certificate& authority) const {
  return HasCertificate(own, authority) || HasCertificate(retired, authority);
}

bool Authorities::HaveSigned(const Certificate& certificate) const {
  const auto has_signed = [&certificate](const Certificate& authority) {
    return HasSigned(authority, certificate);
  };
  return std::ranges::any_of(own, has_signed) || std::ranges::any_of(retired, has_signed);
}

absl::StatusOr<Authorities> LoadAuthorities(ClusterDirectory& directory) {
  Authorities authorities;
  CAIRN_ASSIGN_OR_RETURN(authorities.step, FindLastStep(directory));
  CAIRN_RETURN_IF_ERROR(AddOwnAuthority(directory, kCurrentCa, authorities));
  if (authorities.step == RotationStep::kTrust) {
    CAIRN_RETURN_IF_ERROR(AddOwnAuthority(directory, kNextCa, authorities));
  } else if (authorities.step == RotationStep::kSwitch) {
    CAIRN_RETURN_IF_ERROR(RevokePreviousCertificates(directory));
    CAIRN_RETURN_IF_ERROR(AddOwnAuthority(directory, kPreviousCa, authorities));
  }

  CAIRN_RETURN_IF_ERROR(AddRetiredAuthorities(directory, authorities));
  CAIRN_RETURN_IF_ERROR(AddSiteAuthorities(directory, authorities));
  return authorities;
}

absl::StatusOr<Certificates> ReadKnownAuthorities(const ClusterDirectory& directory) {
  Authorities authorities;
  CAIRN_RETURN_IF_ERROR(AddRetiredAuthorities(directory, authorities));
  CAIRN_ASSIGN_OR_RETURN(Certificates known, ReadCertificateFile(directory, "certs/ca.pem"));
  known.insert(known.end(), authorities.retired.begin(), authorities.retired.end());
  return known;
}

absl::StatusOr<std::optional<Rotation>> ReadRotation(const ClusterDirectory& directory) {
  CAIRN_ASSIGN_OR_RETURN(const bool has_next, directory.Has(kNextCa));
  CAIRN_ASSIGN_OR_RETURN(const bool has_switched, directory.Has(kPreviousCa));
  if (!has_next && !has_switched) return std::nullopt;

  Rotation rotation;
  if (has_switched) rotation.step = RotationStep::kSwitch;
  CAIRN_ASSIGN_OR_RETURN(rotation.from,
                         ReadSigner(directory, has_switched ? kPreviousCa : kCurrentCa));
  CAIRN_ASSIGN_OR_RETURN(rotation.to, ReadSigner(directory, has_switched ? kCurrentCa : kNextCa));
  return rotation;
}

CertificateDirectory::Files RevokeUnderEveryAuthority(
    env::FileSystem& fs, const std::string& path, int64_t now_s,
    const std::vector<std::string>& names_or_files, int64_t days) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<CertificateDirectory> authorities,
                         OpenRotatingAuthorities(fs, path, now_s));
  if (authorities.size() < 2 || names_or_files.empty()) {
    return CertificateDirectory(fs, path, now_s).Revoke(names_or_files, days);
  }

  std::vector<std::vector<std::string>> serials(authorities.size());
  for (const std::string& argument : names_or_files) {
    CAIRN_RETURN_IF_ERROR(AddSerialsOf(argument, authorities, serials));
  }

  std::vector<std::string> files;
  for (size_t i = 0; i < authorities.size(); ++i) {
    if (serials[i].empty()) continue;
    CAIRN_ASSIGN_OR_RETURN(const auto written, authorities[i].RevokeSerials(serials[i], days));
    files.insert(files.end(), written.begin(), written.end());
  }
  return files;
}

absl::Status RotateAuthority(ClusterDirectory& directory, RotationStep step) {
  CAIRN_ASSIGN_OR_RETURN(const RotationStep last, FindLastStep(directory));
  if (step == last) return absl::OkStatus();
  const auto due_is = [](std::string_view name) {
    return absl::FailedPreconditionError(base::StrCat("the next step is --rotate-ca ", name));
  };

  switch (last) {
    case RotationStep::kFinish:
      if (step != RotationStep::kTrust) return due_is("trust");
      return CreateNextAuthority(directory);
    case RotationStep::kTrust:
      if (step != RotationStep::kSwitch) return due_is("switch");
      return SwitchAuthority(directory);
    case RotationStep::kSwitch:
      break;
  }
  if (step != RotationStep::kFinish) return due_is("finish");
  return directory.Rename(kPreviousCa, kRetiredCaPrefix + NewRotationLabel(directory.now_s()));
}

absl::Status TrustSite(ClusterDirectory& directory, ClusterDirectory& site) {
  CAIRN_ASSIGN_OR_RETURN(const Authorities ours, LoadAuthorities(directory));
  CAIRN_ASSIGN_OR_RETURN(const Authorities theirs, LoadAuthorities(site));
  for (const Certificate& authority : theirs.own) {
    if (!std::ranges::contains(ours.own, authority.subject, &Certificate::subject)) continue;
    return absl::FailedPreconditionError(base::StrCat(
        "both sites have a CA named \"", authority.subject, "\"; rotate one of them first"));
  }

  CAIRN_RETURN_IF_ERROR(ChangeAuthorityFile(directory, "certs/ca.pem", {}, theirs.retired));
  CAIRN_RETURN_IF_ERROR(env::CreateDirs(directory.fs(), directory.PathOf("sites")));
  const std::string name = std::filesystem::path(site.path()).filename();
  return directory.Write("sites/" + name + ".pem", JoinPem(theirs.own) + theirs.own_lists);
}

absl::StatusOr<Certificates> ReadCertificateFile(const ClusterDirectory& directory,
                                                 const std::string& file) {
  CAIRN_ASSIGN_OR_RETURN(const std::string text, directory.Read(file));
  absl::StatusOr<Certificates> certificates = security::ReadCertificates(text);
  if (certificates.ok()) return certificates;
  return absl::FailedPreconditionError(
      base::StrCat(directory.PathOf(file), ": ", certificates.status().message()));
}

absl::Status ChangeAuthorityFile(ClusterDirectory& directory, const std::string& file,
                                 const Certificates& added, const Certificates& removed) {
  CAIRN_ASSIGN_OR_RETURN(const Certificates before, ReadCertificateFile(directory, file));
  Certificates after = before;
  for (const Certificate& one : removed) std::erase(after, one);
  for (const Certificate& one : added) {
    if (!HasCertificate(after, one)) after.push_back(one);
  }
  if (after == before) return absl::OkStatus();
  return directory.Write(file, JoinPem(after));
}

std::string JoinPem(const Certificates& certificates) {
  std::string pem;
  for (const Certificate& one : certificates) pem += one.pem;
  return pem;
}

}  // namespace cairn::apps
