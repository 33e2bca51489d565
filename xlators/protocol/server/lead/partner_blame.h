// Finds out whether a brick of a replica 2 set blames its partner for any object.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "core/xlator.h"
#include "protocol/encoding/fields.h"

namespace ashlar::server {

/// The bits 0 to 2 stand for the words of a changelog: data, metadata and entries.
using BlameWords = std::uint32_t;

/// Blame that a brick without the lead is about to store against the receiver.
struct ForwardedBlame {
  std::string pair;  ///< The value of the option ashlar.pair-id.
  Gfid object;
  BlameWords words = 0;
};

void fields(auto& io, encoding::Is<ForwardedBlame> auto& it) { io(it.pair, it.object, it.words); }

/// The functions that return a Result suspend, and fail as the brick does.
class PartnerBlame {
 public:
  /// `partner` is the name of the blamed brick's protocol/client.
  PartnerBlame(Xlator& brick, std::string_view partner);

  /// The words in which an xattrop with these operands blames the partner.
  BlameWords raised_by(const Dict& operands) const;
  /// Raises those of the words that are 0, so that a repetition leaves heal nothing to withdraw. An
  /// object that the brick lacks needs no blame.
  Result<Void> store(const Gfid& gfid, BlameWords words) const;
  /// The words in which this brick blames its partner for the object. Entries count only if a name
  /// is in split brain, because heal merges the directory otherwise.
  Result<BlameWords> disputable_words(const Gfid& gfid) const;
  /// Whether an object has blame that heal can remove. An object in split brain does not count,
  /// because it would keep both bricks waiting until an administrator has chosen a replica.
  /// ask_partner  returns the partner's disputable_words()
  /// cost         nothing if the heal index is empty; else 1 lookup and 1 round trip for each
  ///              entry, up to the first one that counts
  Result<bool> exists(const std::function<Result<BlameWords>(const Gfid&)>& ask_partner) const;

 private:
  struct Changelog {
    BlameWords words = 0;
    BlameWords stored_words = 0;  ///< As `words`, but a directory's data word stands for itself.
    bool has_split_name = false;
  };
  Result<Changelog> read_changelog(const Gfid& gfid) const;

  Xlator& brick_;
  const std::string counter_;
};

}  // namespace ashlar::server
