// Resets an object by constructing it again in place.
#ifndef TENURE_BASE_RESET_IN_PLACE_H_
#define TENURE_BASE_RESET_IN_PLACE_H_

#include <memory>
#include <new>

namespace tenure {

// Like `object = {}`, but needs no temporary and frees the memory of strings. All members of T need
// default initialisers, because T is not zero-initialised. `object` must not be a base-class
// subobject.
template <typename T>
void ResetInPlace(T& object) noexcept {
  std::destroy_at(&object);
  new (&object) T;
}

}  // namespace tenure

#endif  // TENURE_BASE_RESET_IN_PLACE_H_
