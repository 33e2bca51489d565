// The queue and the loop of the thread that runs a program's callbacks.
#include "client/libgfapi/instance/callback_thread.h"

#include "client/libgfapi/instance/lane_thread.h"

namespace ashlar::gfapi {

CallbackThread::~CallbackThread() {
  {
    std::lock_guard lock(mutex_);
    is_ending_ = true;
  }
  posts_.fetch_add(1);
  posts_.notify_one();
  if (thread_.joinable()) thread_.join();
}

void CallbackThread::post(Task callback) {
  {
    std::lock_guard lock(mutex_);
    waiting_.push_back(std::move(callback));
    if (!thread_.joinable()) thread_ = start_thread("gfapi-callback", [this] { serve(); });
  }
  posts_.fetch_add(1);
  posts_.notify_one();
}

void CallbackThread::serve() {
  std::vector<Task> due;
  for (;;) {
    const std::uint32_t seen = posts_.load();
    bool is_last = false;
    {
      std::lock_guard lock(mutex_);
      due.swap(waiting_);
      is_last = is_ending_;
    }
    if (due.empty() && is_last) return;
    if (due.empty()) posts_.wait(seen);
    for (Task& callback : due) callback();
    due.clear();
  }
}

}  // namespace ashlar::gfapi
