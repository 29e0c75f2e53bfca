#include "cluster/archive/archive_reads.h"

#include <utility>

#include "archive/listed_chain.h"

namespace cairn::cluster {

ArchiveReads::ArchiveReads(Dependencies dependencies)
    : dependencies_(std::move(dependencies)),
      cache_(std::make_shared<archive::BlockCache>(dependencies_.cache_bytes)) {}

std::shared_ptr<archive::ChainReader> ArchiveReads::Find(GroupId group, const std::string& folder) {
  const base::MutexLock lock(mutex_);
  if (stopped_) return nullptr;
  std::shared_ptr<archive::ChainReader>& reader = readers_[group];
  if (reader == nullptr) {
    archive::ChainReader::Dependencies with{.store = dependencies_.store,
                                            .clock = dependencies_.clock,
                                            .loop = dependencies_.loop,
                                            .cache = cache_,
                                            .check_store = dependencies_.check_store};
    if (dependencies_.trimmed) with.trimmed = std::bind_front(dependencies_.trimmed, group);
    if (dependencies_.on_loss) with.on_loss = std::bind_front(dependencies_.on_loss, group);
    reader = std::make_shared<archive::ChainReader>(std::move(with), folder);
  }
  return reader;
}

void ArchiveReads::AdvanceStart(GroupId group, Offset start) {
  const base::MutexLock lock(mutex_);
  const auto found = readers_.find(group);
  if (found != readers_.end()) found->second->AdvanceStart(start);
}

void ArchiveReads::DropReaders(absl::FunctionRef<bool(GroupId)> is_hosted) {
  Readers dropped;  // destroyed after the lock, because that releases cache memory to other readers
  const base::MutexLock lock(mutex_);
  for (auto reader = readers_.begin(); reader != readers_.end();) {
    const auto current = reader++;
    if (current->second.use_count() == 1 && !is_hosted(current->first))
      dropped.insert(readers_.extract(current));
  }
}

template <typename Done, typename Read>
void ArchiveReads::ReadLater(Done done, Read read) {
  dependencies_.loop->Post(
      [self = shared_from_this(), done = std::move(done), read = std::move(read)]() mutable {
        if (self->is_stopped()) return;
        const auto may = self->dependencies_.check_store();
        if (!may) return done(absl::UnavailableError("the archive has not been queried yet"));
        if (!may->ok()) return done(*may);
        read(*self->dependencies_.store, std::move(done));
      });
}

void ArchiveReads::ReadProducers(const std::string& folder,
                                 absl::AnyInvocable<void(absl::StatusOr<std::string>)> done) {
  ReadLater(std::move(done), [folder](env::ObjectStore& store, auto respond) {
    archive::FindLink(store, folder,
                      [respond = std::move(respond)](
                          absl::StatusOr<std::optional<archive::ObjectTail>> link) mutable {
                        if (!link.ok()) return respond(link.status());
                        respond(*link ? std::move((*link)->producers) : std::string());
                      });
  });
}

void ArchiveReads::ReadEntries(const std::string& folder, const archive::EntryRange& range,
                               archive::EntriesDone done) {
  ReadLater(std::move(done), [folder, range](env::ObjectStore& store, auto respond) {
    archive::ReadEntries(store, folder, range, std::move(respond));
  });
}

void ArchiveReads::FindLastObject(const std::string& folder, Offset hint,
                                  archive::LastObjectDone done) {
  ReadLater(std::move(done), [folder, hint](env::ObjectStore& store, auto then) {
    archive::FindLastObject(store, folder, hint, std::move(then));
  });
}

void ArchiveReads::FindStart(const std::string& folder, archive::StartDone done) {
  ReadLater(std::move(done), [folder](env::ObjectStore& store, auto then) {
    archive::FindStart(store, folder, std::move(then));
  });
}

void ArchiveReads::SetArchivedEnds(std::map<GroupId, Offset> ends) {
  const base::MutexLock lock(mutex_);
  archived_ends_ = std::move(ends);
}

Offset ArchiveReads::ArchivedEnd(GroupId group) const {
  const base::MutexLock lock(mutex_);
  const auto found = archived_ends_.find(group);
  return found == archived_ends_.end() ? Offset() : found->second;
}

void ArchiveReads::SetConflicts(std::set<GroupId> groups) {
  const base::MutexLock lock(mutex_);
  conflicts_ = std::move(groups);
}

bool ArchiveReads::HasConflict(GroupId group) const {
  const base::MutexLock lock(mutex_);
  return conflicts_.contains(group);
}

bool ArchiveReads::is_stopped() const {
  const base::MutexLock lock(mutex_);
  return stopped_;
}

// Without a Stop, as in a simulated crash, the waiting readers are gone, too.
ArchiveReads::~ArchiveReads() {
  for (const auto& [group, reader] : TakeReaders()) reader->Abandon();
}

void ArchiveReads::Stop() {
  for (const auto& [group, reader] : TakeReaders()) reader->Stop();
}

ArchiveReads::Readers ArchiveReads::TakeReaders() {
  const base::MutexLock lock(mutex_);
  stopped_ = true;
  return std::exchange(readers_, {});
}

}  // namespace cairn::cluster
