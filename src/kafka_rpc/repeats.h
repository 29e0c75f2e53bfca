// Removes repeated names from requests whose response holds stored data for each name. Otherwise a
// small request could ask for any number of copies of a large description. Any thread.
#pragma once

#include "kafka/messages.h"

namespace cairn::kafka_rpc {

void DropRepeats(kafka::MetadataRequest& request);
void DropRepeats(kafka::OffsetFetchRequest& request);
void DropRepeats(kafka::DescribeConfigsRequest& request);
void DropRepeats(kafka::DescribeGroupsRequest& request);
void DropRepeats(kafka::ConsumerGroupDescribeRequest& request);
void DropRepeats(kafka::ShareGroupDescribeRequest& request);
void DropRepeats(kafka::DescribeShareGroupOffsetsRequest& request);

// The response to any other request is proportional to the request. FetchSession does this for
// Fetch.
template <typename Request>
void DropRepeats(Request& /*request*/) {}

}  // namespace cairn::kafka_rpc
