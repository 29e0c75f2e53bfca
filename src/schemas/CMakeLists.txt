# The formats are a layer of their own, because they need no node.
cairn_layer(schema_formats JOINS backup
  COLD formats/avro.cc formats/avro_compatibility.cc formats/json_branch.cc formats/json_compatibility.cc formats/json_schema.cc
       formats/parsed_schema.cc formats/protobuf.cc formats/protobuf_compatibility.cc formats/protobuf_printer.cc
       formats/avro_encoding.cc formats/avro_identity.cc formats/json_literals.cc formats/json_validator.cc formats/json_values.cc formats/protobuf_encoding.cc
  DEPENDS cairn::decoding cairn::http PkgConfig::cairn_re2)
cairn_layer(schemas JOINS backup
  COLD api/call.cc api/deletion.cc api/reads.cc api/references.cc api/registration.cc api/routes.cc api/settings.cc api/transfer.cc
       follower.cc records.cc registry.cc schema_table.cc validation.cc writes.cc
       transfer/bundle.cc transfer/rest_source.cc transfer/review.cc transfer/transfer.cc
  DEPENDS cairn::schema_formats cairn::operations OpenSSL::Crypto)
cairn_test(schemas SOURCES api/api_test.cc formats/formats_test.cc transfer/transfer_test.cc)
