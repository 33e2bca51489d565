// The geometries and storage classes of a volume's bricks.
#include <fmt/format.h>

#include <algorithm>

#include "volfiles/volume.h"

namespace ashlar {
namespace {

void store_geometry(Volume& volume, const Geometry& geometry) {
  volume.type = geometry.type;
  volume.replica = geometry.replica;
  volume.arbiter = geometry.arbiter;
  volume.disperse = geometry.disperse;
  volume.redundancy = geometry.redundancy;
}

template <class Predicate>
Volume with_bricks_if(const Volume& volume, Predicate is_wanted) {
  Volume part = volume;
  std::erase_if(part.bricks,
                [&](const Brick& brick) { return !is_wanted(geometry_of(volume, brick)); });
  adopt_first_geometry(part);
  return part;
}

}  // namespace

std::size_t Geometry::set_size() const {
  if (type == VolumeType::distribute) return 1;
  return std::max(type == VolumeType::replicate ? replica : disperse, 1u);
}

std::size_t Geometry::data_bricks() const {
  return type == VolumeType::disperse ? disperse - redundancy : 1;
}

std::string Geometry::text() const {
  if (type == VolumeType::disperse)
    return fmt::format("disperse {} redundancy {}", disperse, redundancy);
  return fmt::format("replica {}{}", set_size(), arbiter > 0 ? " arbiter 1" : "");
}

Geometry first_geometry(const Volume& volume) {
  Geometry geometry{.type = volume.type};
  if (volume.type == VolumeType::replicate) {
    geometry.replica = volume.replica;
    geometry.arbiter = volume.arbiter;
  } else if (volume.type == VolumeType::disperse) {
    geometry.disperse = volume.disperse;
    geometry.redundancy = volume.redundancy;
  }
  return geometry;
}

Geometry geometry_of(const Volume& volume, const Brick& brick) {
  return brick.geometry.value_or(first_geometry(volume));
}

std::vector<Geometry> geometries_of(const Volume& volume) {
  std::vector<Geometry> all = {first_geometry(volume)};
  for (const Brick& brick : volume.bricks)
    if (brick.geometry && std::ranges::count(all, *brick.geometry) == 0)
      all.push_back(*brick.geometry);
  return all;
}

bool has_several_geometries(const Volume& volume) { return geometries_of(volume).size() > 1; }

bool has_type(const Volume& volume, VolumeType type) {
  return std::ranges::count(geometries_of(volume), type, &Geometry::type) > 0;
}

bool has_redundant_sets(const Volume& volume) {
  return has_type(volume, VolumeType::replicate) || has_type(volume, VolumeType::disperse);
}

Volume part_with(const Volume& volume, const Geometry& geometry) {
  return with_bricks_if(volume, [&](const Geometry& one) { return one == geometry; });
}

std::vector<Volume> uniform_parts(const Volume& volume) {
  std::vector<Volume> parts;
  for (const Geometry& geometry : geometries_of(volume))
    parts.push_back(part_with(volume, geometry));
  return parts;
}

Volume redundant_part(const Volume& volume) {
  if (!has_redundant_sets(volume)) return volume;
  return with_bricks_if(volume, [](const Geometry& one) { return one.is_redundant(); });
}

void adopt_first_geometry(Volume& volume) {
  if (volume.bricks.empty()) return;
  const Geometry former = first_geometry(volume);
  const Geometry first = geometry_of(volume, volume.bricks.front());
  for (Brick& brick : volume.bricks) {
    const Geometry own = brick.geometry.value_or(former);
    brick.geometry = own == first ? std::nullopt : std::optional(own);
  }
  if (first != former) store_geometry(volume, first);
}

std::string_view class_of(const Brick& brick) {
  return brick.storage_class.empty() ? default_class : std::string_view(brick.storage_class);
}

std::vector<std::string> class_names(const Volume& volume) {
  std::vector<std::string> names;
  for (const Brick& brick : volume.bricks)
    if (std::ranges::count(names, class_of(brick)) == 0) names.emplace_back(class_of(brick));
  return names;
}

const Brick* first_of_class(const Volume& volume, std::string_view name) {
  const auto found = std::ranges::find(volume.bricks, name, class_of);
  return found == volume.bricks.end() ? nullptr : &*found;
}

bool has_labels(const Volume& volume) {
  return std::ranges::any_of(volume.bricks,
                             [](const Brick& brick) { return !brick.storage_class.empty(); });
}

}  // namespace ashlar
