// The calls between nodes: method number, request, answer and timeout in milliseconds.
//
// A new call is one declaration here and one Peers::Serve in its component. If released nodes do
// not know it, check a Feature (plan/commands/features.h) before calling it.
#pragma once

#include <string>
#include <vector>

#include "cluster/archive/reference_codec.h"
#include "cluster/membership/formation_messages.h"
#include "cluster/peers/contacts.h"
#include "cluster/peers/peer_call.h"
#include "cluster/peers/peer_payloads.h"
#include "cluster/peers/produce_codec.h"
#include "cluster/plan/balance/balance_report.h"
#include "cluster/plan/cluster_report.h"
#include "cluster/plan/group_report.h"
#include "cluster/plan/health/reach_report.h"
#include "cluster/plan/health/room_report.h"
#include "cluster/plan/recovery/loss_plan.h"
#include "cluster/quota/usage_report.h"
#include "cluster/reads/read_codec.h"
#include "cluster/replicas/clean_report.h"
#include "cluster/replicas/entries_codec.h"
#include "cluster/replicas/lag_table.h"

namespace cairn::cluster::calls {

// A node without an id asks any member to let it in.
using Join =
    PeerCall<1, Legacy<JoinRequest, Encode, DecodeJoinRequest>,
             Legacy<JoinResponse, Encode, DecodeJoinResponse>, 10'000, PeerCallers::kNewNodes>;
// To the controller.
using RunCommand = PeerCall<2, Legacy<Command, Encode, DecodeCommand>,
                            Legacy<CommandResponse, Encode, DecodeCommandResponse>, 15'000>;
// To the leader of the partition.
using Produce = PeerCall<3, Legacy<ForwardedProduce, Encode, DecodeForwardedProduce>,
                         Legacy<broker::ProduceResult, Encode, DecodeProduceResult>, 30'000>;
// The groups that the sender leads, to all nodes.
using Leads = PeerCall<4, Legacy<std::vector<LedGroup>, Encode, DecodeLedGroups>, NoPayload, 5'000>;
// The members of a group. Only its leader answers.
using Members = PeerCall<5, Legacy<GroupId, EncodeGroup, DecodeGroup>,
                         Legacy<GroupMembers, Encode, DecodeGroupMembers>, 5'000>;
// The state of the groups that the sender leads, to the controller.
using Report = PeerCall<6, Legacy<GroupReport, Encode, DecodeGroupReport>, NoPayload, 5'000>;
// The moves of replicas. Only the controller answers.
using Balance = PeerCall<30, BalanceRequest, BalanceReport, 10'000>;
// The state of the cluster. Only the controller answers.
using Explain = PeerCall<7, NoPayload, Legacy<ClusterReport, Encode, DecodeClusterReport>, 10'000>;
// To the leader of the group. Answered when the new leader has taken over.
using Transfer =
    PeerCall<8, Legacy<TransferRequest, Encode, DecodeTransferRequest>, NoPayload, 10'000>;
// Committed entries of a group, from any replica that has them.
using Entries = PeerCall<9, Legacy<EntriesRequest, Encode, DecodeEntriesRequest>,
                         Legacy<EntriesResponse, Encode, DecodeEntriesResponse>, 10'000>;
// The sender's damaged logs, to all nodes, while the damage lasts.
using Damage = PeerCall<10, Legacy<DamageReport, Encode, DecodeDamageReport>, NoPayload, 5'000>;
// A node's report on itself, for operators.
using Inquire = PeerCall<11, Legacy<Inquiry, Encode, DecodeInquiry>, std::string, 5'000>;
// The sender is about to stop and must not get leadership back. A stop waits for the answers.
using Farewell = PeerCall<12, NoPayload, NoPayload, 200>;
// The handshake carries the sender's address. The answer lists the addresses of the nodes that the
// receiver has met, one per line.
using Greeting = PeerCall<13, NoPayload, std::string, 5'000, PeerCallers::kAnyone>;
// The sender's problems, to all nodes every second; empty once when they end. At feature level 7,
// the controller also gets the empty report every second.
using Shortage = PeerCall<14, std::string, NoPayload, 5'000>;
// The receiver's wall clock.
using Clock = PeerCall<16, NoPayload, Legacy<int64_t, EncodeWallMs, DecodeWallMs>, 5'000>;
// An operator has confirmed the receiver's clock.
using ConfirmClock = PeerCall<17, NoPayload, NoPayload, 5'000>;
// The free space of the sender's disk, to the controller.
using Room = PeerCall<18, RoomReport, NoPayload, 5'000>;
// Records for a client of the sender. Callers add ReadRequest::wait_ms to the timeout.
using Read = PeerCall<19, ReadRequest, Legacy<ReadAnswer, Encode, DecodeReadAnswer>, 10'000>;
// A large packet without content. A busy connection delays it.
using Probe = PeerCall<20, std::string, NoPayload, 10'000>;
// The nodes that the sender does not reach, to the controller.
using Reach = PeerCall<21, ReachReport, NoPayload, 5'000>;
// A Kafka request that a gateway forwards (kafka_rpc/gateway/passed_calls.h). Callers set the
// timeout.
using Kafka = PeerCall<22, std::string, std::string, 0>;
// How far the sender's compacted logs are clean, to their leaders.
using Clean = PeerCall<23, CleanReport, CleanAnswer, 10'000>;
// The replicas that are out of sync in the sender's partitions, to all nodes.
using Lagging = PeerCall<24, LagReport, NoPayload, 5'000>;
// A leader's reference to archived entries. Answered when the follower's replica has them.
using LoadEntries = PeerCall<25, LoadRequest, LoadAnswer, 30'000>;
// As Produce, for a batch or a marker of a transaction.
using ProduceTransactional =
    PeerCall<26, Legacy<ForwardedProduce, EncodeTransactional, DecodeTransactionalProduce>,
             Legacy<broker::ProduceResult, Encode, DecodeProduceResult>, 30'000>;
// As Read, with the ends of a log that has transactions.
using ReadWithEnds =
    PeerCall<27, ReadRequest, Legacy<ReadAnswer, EncodeWithEnds, DecodeReadAnswerWithEnds>, 10'000>;
// As Produce or ProduceTransactional, with the user whose share of the leader's memory it takes.
using ProduceWithSender =
    PeerCall<28, Legacy<ForwardedProduce, EncodeWithSender, DecodeProduceWithSender>,
             Legacy<broker::ProduceResult, Encode, DecodeProduceResult>, 30'000>;
// As ProduceWithSender, for a batch that is stored only after its predecessor.
using ProduceInChain = PeerCall<60, Legacy<ForwardedProduce, EncodeInChain, DecodeProduceInChain>,
                                Legacy<broker::ProduceResult, Encode, DecodeProduceResult>, 30'000>;
// What the sender stores under the prefixes that have quotas, to all nodes.
using QuotaUsage = PeerCall<31, UsageReport, NoPayload, 5'000>;
// Where the receiver's logs end.
using ListEnds = PeerCall<32, NoPayload, ReplicaEnds, 5'000>;
// An operator has accepted that these groups continue from these ends.
using AcceptEnds = PeerCall<33, ReplicaEnds, NoPayload, 5'000>;
// Precedes AcceptEnds and the recovery of a partition.
using NoteLoss = PeerCall<35, LossNotice, NoPayload, 10'000>;
// Between new nodes that wait to form a cluster.
using Form = PeerCall<34, FormRequest, FormAnswer, 2'000, PeerCallers::kAnyone>;
// As Report. After an error, the sender reports all its groups.
using ReportChanges = PeerCall<43, GroupChanges, NoPayload, 5'000>;
// The nodes that the sender hears, to all of them.
using Contacts = PeerCall<44, ContactReport, NoPayload, 5'000>;
// Method 15 is declared in groups/group_calls.h, 40 to 42 in transactions/transaction_calls.h, 45
// in relayed_call.h, 46 in replicas/verify_call.h, 47 in rollback/mark_call.h, 50 in
// node/metadata_end.h, and 52 in node/withdrawals.h.

}  // namespace cairn::cluster::calls
