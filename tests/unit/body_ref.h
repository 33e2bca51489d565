// The parameter by which a fixture receives the body of a test.
#pragma once

namespace ashlar {

/// Refers to a function or a lambda, which must outlive every call. Each lambda that becomes a
/// std::function instantiates some twenty templates, and the tests have thousands of bodies.
template <class... Args>
class BodyRef {
 public:
  template <class F>
    requires requires(const F& function, Args... args) { function(static_cast<Args&&>(args)...); }
  BodyRef(const F& function)
      : function_(reinterpret_cast<const void*>(&function)), call_(&call<F>) {}

  void operator()(Args... args) const { call_(function_, static_cast<Args&&>(args)...); }

 private:
  template <class F>
  static void call(const void* function, Args... args) {
    (*reinterpret_cast<const F*>(const_cast<void*>(function)))(static_cast<Args&&>(args)...);
  }

  const void* function_;
  void (*call_)(const void*, Args...);
};

}  // namespace ashlar
