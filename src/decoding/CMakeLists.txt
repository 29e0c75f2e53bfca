cairn_layer(decoding JOINS monitoring
  SOURCES avro_schema.cc cbor.cc json_text.cc message_pack.cc protobuf_schema.cc record_decoder.cc
  DEPENDS cairn::env cairn::api cairn::json absl::strings)
cairn_test(decoding
  SOURCES record_decoder_test.cc self_described_test.cc
  DEPENDS cairn::env_testing ${CAIRN_RAPIDCHECK})
