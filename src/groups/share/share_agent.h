// ShareAgent: serves the workers of one share group on this node.
//
// It combines their requests into exchanges with the coordinator, and reads the granted records.
// Idle workers wait here, first come, first served. Belongs to the executor.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "groups/places.h"
#include "groups/share/grant_reading.h"
#include "groups/share/share_agents.h"
#include "groups/share/share_source.h"

namespace cairn::groups {

class ShareAgent {
 public:
  // The referents outlive the agent.
  struct Dependencies {
    Coordinators& coordinators;
    env::Executor& executor;
    env::Executor& reader;
    int64_t run;           // It identifies the process, as in LockHolder.
    int64_t& last_ticket;  // All agents of the node share it.
  };
  ShareAgent(const Dependencies& dependencies, std::string group);

  // ShareAgents describes these.
  void Submit(int64_t id, ShareRequest request, ShareDone done);
  void StopFetching(int64_t id);

  // Drops the sources that no request has used since the last call. Returns true if the agent may
  // be dropped.
  bool Sweep();
  // The node stops: no request fetches any more, and the sessions end.
  void Drain();
  // Answers the remaining requests. The agent is dropped next.
  void Abort();
  bool is_idle() const;

 private:
  struct Source {
    std::unique_ptr<ShareSource> source;
    int64_t requests = 0;  // This many requests fetch from it.
    bool was_used = true;  // Each sweep clears it.
  };
  struct Request {
    ShareRequest asked;
    ShareDone done;
    ShareResult result;
    // There is one for each partition. It is null where the request does not fetch.
    std::vector<Source*> sources;
    int64_t arrival_ns = 0;
    int64_t paused_until_ns = 0;  // A quota or a lack of memory pauses it.
    size_t allowed_bytes = 0;
    bool uses_reserve = false;     // It uses the reserve of the memory for responses.
    bool exceeds_reserve = false;  // Its next record exceeds that reserve.
    bool fetches = false;
    // It acknowledges or closes. This is false once the coordinator has answered that part.
    bool acknowledges = false;
    bool is_repeated = false;
    bool is_busy = false;  // It is part of a call or a read.
  };
  struct Note {
    SharePartition id;
    ReadNote note;
  };
  // An exchange, with what its answer needs.
  struct Flight {
    struct Step {
      int64_t request = 0;
      // Maps the call's partition indexes to the request's.
      std::map<int32_t, int32_t> fetched;
    };
    ShareExchangeCall call;
    std::map<Place, int32_t> indexes;
    std::vector<Step> steps;
    size_t elements = 0;

    int32_t IndexOf(const SharePartition& id);
  };

  int64_t now_ns() const;
  void RefreshSettings();
  // Does everything that is possible now. Each event schedules it.
  void Advance();
  void AdvanceSoon();
  void AdvanceAt(int64_t time_ns);
  // Returns when a request that is not busy must be answered.
  int64_t DeadlineOf(const Request& request, int64_t now) const;
  bool IsUndecided(const Request& request) const;
  void EndWithoutRecords(int64_t id);
  void Finish(int64_t id);
  template <typename Visit>
  void ForEachSourceOf(const SharePartition& id, const Visit& visit) {
    for (const auto isolation : {broker::Isolation::kUncommitted, broker::Isolation::kCommitted}) {
      const auto found = sources_.find({{id.topic_id, id.partition}, isolation});
      if (found != sources_.end()) visit(*found->second.source);
    }
  }
  void Watch();
  void OnWatched(const absl::StatusOr<ShareWatchAnswer>& answer);

  // ---- share_agent_exchange.cc ----
  // Returns false if there is nothing to send.
  bool SendExchange();
  bool HasSpareRecords() const;
  void AddStep(int64_t id, Request& request, Flight& flight);
  std::vector<int32_t> ChooseSources(const Request& request);
  bool AdmitFetch(Request& request);
  void OnExchanged(const Flight& flight, const absl::StatusOr<ShareExchangeAnswer>& answer);
  void Retry(const Flight& flight);
  void Read(const Flight::Step& step, std::vector<ShareGrant> grants, int64_t ticket);
  void OnRead(int64_t id, int64_t ticket, ReadGrants read);

  const Dependencies dependencies_;
  cluster::Node& node_;
  const std::string group_;
  env::Scope scope_{dependencies_.executor};
  // The key is the ID, so they are in the order of arrival.
  std::map<int64_t, Request> requests_;
  std::map<std::pair<Place, broker::Isolation>, Source> sources_;
  int64_t used_ns_ = 0;
  bool advances_soon_ = false;
  int64_t timer_ns_ = kNever;
  env::Executor::TimerId timer_ = 0;

  int64_t settings_version_ = -1;
  std::string isolation_;  // It is empty if the setting is not set.
  int32_t lock_ms_ = 0;
  bool is_managed_ = false;      // Every node has feature::kManagedQueues.
  bool fails_by_time_ = false;   // Every node has feature::kTimeFailures.
  bool copies_failed_ = false;   // A failed job is kept in a dead letter.
  bool awaits_letters_ = false;  // It may get one later.

  // The next exchange sends these.
  std::deque<Note> notes_;
  std::vector<int64_t> lost_tickets_;
  bool ends_sessions_ = false;

  int flights_ = 0;
  int flights_with_notes_ = 0;
  uint64_t turn_ = 0;  // It varies the partition that a fetch tries first.
  bool has_served_sessions_ = false;
  bool is_failing_ = false;  // The last exchange has failed.
  int64_t retry_ns_ = 0;

  ShareWatchCall watch_;  // This was the last watch call.
  uint64_t watches_ = 0;
  bool is_watching_ = false;
  int64_t next_watch_ns_ = 0;
};

}  // namespace cairn::groups
