// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class ReplyEvaluator : Component {
 public:
  explicit ReplyEvaluator(Context& context) : Component(context) {}

  bool is_mixed(const Answers<Lookup>& answers) const;
  static bool is_nowhere(const Answers<Lookup>& answers);
  bool has_only_linktos(const Answers<Lookup>& answers) const;
  std::optional<Child> source_of(const Answers<Lookup>& answers, Child child) const;
  bool is_abandoned(const Answers<Lookup>& answers, Child child) const;
  Result<Place> evaluate(const Loc& loc, std::optional<Child> hashed,
                         const Answers<Lookup>& answers) const;
  std::optional<Child> unseen_successor(const Answers<Lookup>& answers, Child child) const;
  bool is_left_by_rename(const Answers<Lookup>& answers, const Place& place, Child child) const;

 private:
  std::optional<Child> successor_of(const Answers<Lookup>& answers, Child child) const;
  bool has_linkto_to(const Answers<Lookup>& answers, const Gfid& gfid) const;
};

}  // namespace ashlar::distribute
