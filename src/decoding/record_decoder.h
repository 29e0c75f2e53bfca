// RecordDecoder: shows binary records of a topic as JSON, by the schemas that somebody has put into
// a folder. The console's pages and search use it, and `cairn consume`.
//
//   orders.avsc      values of the topic "orders" are Avro, of this schema
//   orders.desc      Protobuf, of this descriptor file; orders.message names the message, if it is
//                    not the first one
//   orders.cbor, orders.msgpack, orders.json   what they are; these files may be empty
//   keys/orders.avsc, …                        the same for the keys
//   ids/17.avsc, ids/17.desc                   records that begin with the number 17 of a schema
//                                              registry: a zero byte, and the number in four
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/mutex.h"
#include "decoding/protobuf_schema.h"

namespace cairn::decoding {

// How bytes are read.
class RecordFormat;

// Thread-safe. Files are read when the decoder is made, those in ids/ when a record asks for them.
class RecordDecoder {
 public:
  // `folder` "": there are no schemas. Blocks for the disk. What is wrong with a file is told with
  // each record.
  RecordDecoder(std::string folder, const std::string& topic);
  ~RecordDecoder();

  // False: no key or value can be read, whatever it holds.
  bool may_decode() const { return key_ != nullptr || value_ != nullptr || has_ids_; }

  // An empty json and note: there is no schema for it.
  DecodedRecord Key(std::string_view bytes) const { return Decode(key_.get(), bytes); }
  DecodedRecord Value(std::string_view bytes) const { return Decode(value_.get(), bytes); }

 private:
  DecodedRecord Decode(const RecordFormat* format, std::string_view bytes) const;
  // nullptr: there is no such file.
  const RecordFormat* Registered(uint32_t id) const;

  std::string folder_;
  std::unique_ptr<RecordFormat> key_;  // null: no file says what it is
  std::unique_ptr<RecordFormat> value_;
  bool has_ids_ = false;
  mutable base::Mutex mutex_;
  mutable std::map<uint32_t, std::unique_ptr<RecordFormat>> registered_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::decoding
