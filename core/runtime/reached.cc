// Passes marks on to the simulator.
#include "core/runtime/reached.h"

namespace ashlar {
namespace {

void (*mark_observer)(std::string_view mark) = nullptr;

}  // namespace

void reached(std::string_view mark) {
  if (mark_observer != nullptr) mark_observer(mark);
}

void set_mark_observer(void (*observer)(std::string_view mark)) { mark_observer = observer; }

}  // namespace ashlar
