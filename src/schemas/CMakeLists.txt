# The formats are a library of their own, so that their fuzz target needs no node.
cairn_layer(schema_formats
  COLD formats/avro.cc formats/avro_compatibility.cc formats/json_branch.cc formats/json_compatibility.cc formats/json_schema.cc
       formats/parsed_schema.cc formats/protobuf.cc formats/protobuf_compatibility.cc
  DEPENDS cairn::decoding cairn::http PkgConfig::cairn_re2)
