// XDR (RFC 4506): a writer, a bounds-checked reader, and the layout functions built on them.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "core/fops.h"
#include "core/iobuf.h"

namespace ashlar {

/// Writes XDR (RFC 4506) into a pooled buffer that grows as needed.
/// cost  no allocation up to a page; one copy at each doubling after that
class XdrWriter {
 public:
  XdrWriter() : buffer_(IoBuf::allocate(4096)) {}

  void u32(std::uint32_t value) { put(byteswapped(value)); }
  void i32(std::int32_t value) { u32(static_cast<std::uint32_t>(value)); }
  void u64(std::uint64_t value) { put(byteswapped(value)); }
  void i64(std::int64_t value) { u64(static_cast<std::uint64_t>(value)); }
  void f64(double value) { u64(std::bit_cast<std::uint64_t>(value)); }
  /// Without length or padding.
  void raw(std::span<const std::byte> bytes);
  void raw(std::string_view bytes) { raw(std::as_bytes(std::span(bytes))); }
  void gfid(const Gfid& gfid) { raw(std::as_bytes(std::span(gfid.bytes))); }
  /// Variable opaque or string: length, bytes, zero padding to a multiple of 4.
  void bytes(std::string_view bytes);
  /// As bytes(text + NUL): how dict keys and texts are sent.
  void terminated(std::string_view text);

  std::size_t size() const { return size_; }
  /// Overwrites a u32 written before at `offset`.
  void patch_u32(std::size_t offset, std::uint32_t value);
  std::span<const std::byte> view() const { return {buffer_.data(), size_}; }
  /// What was written; the writer is empty and unusable after it.
  IoBuf take() { return std::move(buffer_).slice(0, size_); }

 private:
  template <class T>
  static T byteswapped(T value) {
    if constexpr (std::endian::native == std::endian::big) return value;
    if constexpr (sizeof(T) == 4)
      return __builtin_bswap32(value);
    else
      return __builtin_bswap64(value);
  }
  template <class T>
  void put(T value) {
    std::memcpy(grow(sizeof value), &value, sizeof value);
  }
  /// Room for `count` more bytes.
  std::byte* grow(std::size_t count);

  IoBuf buffer_;
  std::size_t size_ = 0;
};

/// Reads XDR from untrusted bytes. A read past the end, or a length that does not fit, returns
/// zeros and makes ok() false permanently. Nothing is ever read outside the span.
class XdrReader {
 public:
  explicit XdrReader(std::span<const std::byte> bytes) : bytes_(bytes) {}

  bool ok() const { return ok_; }
  void fail() { ok_ = false; }
  /// Bytes not read yet.
  std::size_t left() const { return bytes_.size(); }
  std::span<const std::byte> rest() const { return bytes_; }

  std::uint32_t u32() { return get<std::uint32_t>(); }
  std::int32_t i32() { return static_cast<std::int32_t>(u32()); }
  std::uint64_t u64() { return get<std::uint64_t>(); }
  std::int64_t i64() { return static_cast<std::int64_t>(u64()); }
  double f64() { return std::bit_cast<double>(u64()); }
  Gfid gfid();
  /// `count` bytes without padding; valid as long as the span. Empty when there are fewer.
  std::string_view raw(std::size_t count);
  /// Variable opaque, padding skipped.
  std::string_view bytes();
  /// Variable opaque up to its first NUL: strings, dict keys.
  std::string_view text();

 private:
  template <class T>
  T get() {
    if (bytes_.size() < sizeof(T)) {
      ok_ = false;
      bytes_ = {};
      return 0;
    }
    T value;
    std::memcpy(&value, bytes_.data(), sizeof value);
    bytes_ = bytes_.subspan(sizeof value);
    if constexpr (std::endian::native == std::endian::big) return value;
    if constexpr (sizeof(T) == 4)
      return __builtin_bswap32(value);
    else
      return __builtin_bswap64(value);
  }

  std::span<const std::byte> bytes_;
  bool ok_ = true;
};

namespace xdr {

/// The typed dictionary of v400. An empty dict is sent as a NULL one.
void write_dict(XdrWriter& out, const Dict& dict);
/// For a dict that is the message's main argument or result. An empty one is sent with no pairs
/// instead of as NULL, because GlusterFS's client crashes on a NULL list of xattrs.
void write_dict_itself(XdrWriter& out, const Dict& dict);
void read_dict(XdrReader& in, Dict& dict);
/// The classic serialized dictionary, inside a variable opaque.
void write_dict_blob(XdrWriter& out, const Dict& dict);
void read_dict_blob(XdrReader& in, Dict& dict);

void write_iatt(XdrWriter& out, const Iatt& iatt);
void read_iatt(XdrReader& in, Iatt& iatt);
/// The 100-byte form.
void write_iatt_old(XdrWriter& out, const Iatt& iatt);
void read_iatt_old(XdrReader& in, Iatt& iatt);
void write_flock(XdrWriter& out, const Flock& flock);
void read_flock(XdrReader& in, Flock& flock);

/// A Dict that travels in the classic form.
struct DictBlob {
  Dict dict;
};

/// One side of a layout function: layout(x, message) lists the members in wire order, and serves
/// writing and reading alike. See messages.h and glfs4_layout.h.
class Writing {
 public:
  explicit Writing(XdrWriter& out) : out_(out) {}
  static constexpr bool reading = false;
  template <class... T>
  void operator()(const T&... values) {
    (one(values), ...);
  }
  /// Writes a dict that is the message's main argument or result; see write_dict_itself.
  void dict_itself(const Dict& dict) { write_dict_itself(out_, dict); }
  XdrWriter& stream() { return out_; }

 private:
  void one(std::uint32_t v) { out_.u32(v); }
  void one(std::int32_t v) { out_.i32(v); }
  void one(std::uint64_t v) { out_.u64(v); }
  void one(std::int64_t v) { out_.i64(v); }
  void one(bool v) { out_.u32(v ? 1 : 0); }
  void one(const Gfid& v) { out_.gfid(v); }
  void one(const std::string& v) { out_.bytes(v); }
  void one(const Dict& v) { write_dict(out_, v); }
  void one(const DictBlob& v) { write_dict_blob(out_, v.dict); }
  void one(const Iatt& v) { write_iatt(out_, v); }
  void one(const Flock& v) { write_flock(out_, v); }
  template <class E>
    requires std::is_enum_v<E>
  void one(E v) {
    out_.u32(static_cast<std::uint32_t>(v));
  }
  template <std::size_t N>
  void one(const std::array<std::uint8_t, N>& v) {
    out_.raw(std::as_bytes(std::span(v)));
  }
  /// An XDR linked list: 1 before each element, 0 at the end.
  template <class T>
  void one(const std::vector<T>& list) {
    for (const T& node : list) {
      out_.u32(1);
      layout(*this, node);
    }
    out_.u32(0);
  }
  XdrWriter& out_;
};

class Reading {
 public:
  explicit Reading(XdrReader& in) : in_(in) {}
  static constexpr bool reading = true;
  template <class... T>
  void operator()(T&... values) {
    (one(values), ...);
  }
  void dict_itself(Dict& dict) { (*this)(dict); }
  XdrReader& stream() { return in_; }

 private:
  void one(std::uint32_t& v) { v = in_.u32(); }
  void one(std::int32_t& v) { v = in_.i32(); }
  void one(std::uint64_t& v) { v = in_.u64(); }
  void one(std::int64_t& v) { v = in_.i64(); }
  void one(bool& v) { v = in_.u32() != 0; }
  void one(Gfid& v) { v = in_.gfid(); }
  void one(std::string& v) { v = in_.text(); }
  void one(Dict& v) { read_dict(in_, v); }
  void one(DictBlob& v) { read_dict_blob(in_, v.dict); }
  void one(Iatt& v) { read_iatt(in_, v); }
  void one(Flock& v) { read_flock(in_, v); }
  template <class E>
    requires std::is_enum_v<E>
  void one(E& v) {
    v = static_cast<E>(in_.u32());
  }
  template <std::size_t N>
  void one(std::array<std::uint8_t, N>& v) {
    const std::string_view bytes = in_.raw(N);
    if (bytes.size() == N) std::memcpy(v.data(), bytes.data(), N);
  }
  template <class T>
  void one(std::vector<T>& list) {
    while (in_.ok() && in_.u32() == 1) layout(*this, list.emplace_back());
  }
  XdrReader& in_;
};

/// Appends `message` by its layout function.
template <class M>
void write(XdrWriter& out, const M& message) {
  Writing writing(out);
  layout(writing, message);
}

/// Reads a message by its layout function; badmsg when it does not fit the bytes.
template <class M>
Result<M> read(XdrReader& in) {
  M message;
  Reading reading(in);
  layout(reading, message);
  if (!in.ok()) return ashlar::fail(Errno::badmsg, "xdr", "a message is shorter than its fields");
  return message;
}

}  // namespace xdr
}  // namespace ashlar
