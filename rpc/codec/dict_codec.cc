// Encodes and decodes the two wire forms of a Dict (docs/internals/wire-protocol.md).
#include <fmt/format.h>

#include "rpc/codec/xdr.h"

namespace ashlar::xdr {
namespace {

/// Type codes of dict4 values.
enum Type : std::int32_t {
  str_old = 1,
  int_ = 2,
  uint_ = 3,
  double_ = 4,
  str = 5,
  ptr = 6,
  gfuuid = 7,
  iatt = 8,
  mdata = 9
};

void write_mdata(XdrWriter& out, const MdataIatt& value) {
  const FileTime times[] = {value.atime, value.mtime, value.ctime};
  for (const FileTime& time : times) out.i64(time.sec);
  for (const FileTime& time : times) out.u32(time.nsec);
}

MdataIatt read_mdata(XdrReader& in) {
  MdataIatt value;
  FileTime* const times[] = {&value.atime, &value.mtime, &value.ctime};
  for (FileTime* time : times) time->sec = in.i64();
  for (FileTime* time : times) time->nsec = in.u32();
  return value;
}

struct ValueWriter {
  XdrWriter& out;
  void operator()(std::int64_t v) const {
    out.i32(int_);
    out.i64(v);
  }
  void operator()(std::uint64_t v) const {
    out.i32(uint_);
    out.u64(v);
  }
  void operator()(double v) const {
    out.i32(double_);
    out.f64(v);
  }
  void operator()(const DictText& v) const {
    out.i32(str);
    out.terminated(v.text);
  }
  void operator()(const DictBytes& v) const {
    out.i32(ptr);
    out.bytes(v.bytes);
  }
  void operator()(const Gfid& v) const {
    out.i32(gfuuid);
    out.gfid(v);
  }
  void operator()(const DictIatt& v) const {
    out.i32(iatt);
    write_iatt(out, *v.iatt);
  }
  void operator()(const MdataIatt& v) const {
    out.i32(mdata);
    write_mdata(out, v);
  }
};

DictValue read_value(XdrReader& in) {
  switch (in.i32()) {
    case int_:
      return in.i64();
    case uint_:
      return in.u64();
    case double_:
      return in.f64();
    case str:
      return DictText{std::string(in.text())};
    case str_old:
    case ptr:
      return DictBytes{std::string(in.bytes())};
    case gfuuid:
      return in.gfid();
    case iatt: {
      Iatt value;
      read_iatt(in, value);
      return DictIatt(value);
    }
    case mdata:
      return read_mdata(in);
    default:
      in.fail();
      return std::int64_t{0};
  }
}

/// The classic form stores numbers as text with a terminating NUL.
std::string classic_bytes(const DictValue& value) { return on_disk(value); }

}  // namespace

void write_dict(XdrWriter& out, const Dict& dict) {
  if (!dict.empty()) return write_dict_itself(out, dict);
  out.u32(0);
  out.i32(-1);
  out.u32(0);
}

void write_dict_itself(XdrWriter& out, const Dict& dict) {
  const std::size_t start = out.size();
  out.u32(0);  // the size of the pairs, known at the end
  out.i32(static_cast<std::int32_t>(dict.size()));
  out.u32(static_cast<std::uint32_t>(dict.size()));
  for (const auto& [key, value] : dict) {
    out.terminated(key.text());
    std::visit(ValueWriter{out}, value);
  }
  out.patch_u32(start, static_cast<std::uint32_t>(out.size() - start - 12));
}

void read_dict(XdrReader& in, Dict& dict) {
  in.u32();  // the size of the pairs; only the receiver of a record needs it
  const std::int32_t count = in.i32();
  const std::uint32_t pairs = in.u32();
  if (count <= 0 && pairs == 0) return;
  if (count < 0 || pairs != static_cast<std::uint32_t>(count)) return in.fail();
  constexpr std::size_t pair_bytes_min = 12;
  if (pairs > in.left() / pair_bytes_min) return in.fail();
  dict.reserve(pairs);
  for (std::uint32_t i = 0; i < pairs && in.ok(); ++i) {
    DictKey key(in.text());
    dict.set(std::move(key), read_value(in));
  }
}

void write_dict_blob(XdrWriter& out, const Dict& dict) {
  if (dict.empty()) return out.u32(0);
  const std::size_t start = out.size();
  out.u32(0);
  out.u32(static_cast<std::uint32_t>(dict.size()));
  for (const auto& [key, value] : dict) {
    const std::string bytes = classic_bytes(value);
    out.u32(static_cast<std::uint32_t>(key.text().size()));
    out.u32(static_cast<std::uint32_t>(bytes.size()));
    out.raw(key.text());
    out.raw(std::string_view("\0", 1));
    out.raw(bytes);
  }
  const std::size_t size = out.size() - start - 4;
  out.patch_u32(start, static_cast<std::uint32_t>(size));
  out.raw(std::string_view("\0\0\0", (4 - size % 4) % 4));
}

void read_dict_blob(XdrReader& in, Dict& dict) {
  const std::string_view blob = in.bytes();
  if (blob.empty()) return;
  XdrReader pairs(std::as_bytes(std::span(blob)));
  const std::int32_t count = pairs.i32();
  if (count < 0) return in.fail();
  for (std::int32_t i = 0; i < count && pairs.ok(); ++i) {
    const std::uint32_t key_size = pairs.u32(), value_size = pairs.u32();
    const std::string_view key = pairs.raw(std::size_t{key_size} + 1);
    const std::string_view value = pairs.raw(value_size);
    if (!pairs.ok() || key.back() != '\0') return in.fail();
    dict.set(DictKey(key.substr(0, key.find('\0'))), DictBytes{std::string(value)});
  }
  if (!pairs.ok()) in.fail();
}

}  // namespace ashlar::xdr
