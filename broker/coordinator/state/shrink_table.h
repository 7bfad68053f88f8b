// Abseil's hash tables keep their memory when elements are erased, but the budget counts only live elements.
#pragma once

namespace dohle::coordinator {

// Releases the unused memory of a table that is mostly empty. This invalidates all iterators and references.
// If it is called after every erasure, its amortised cost is constant.
template <typename Table>
void ShrinkIfSparse(Table& table) {
  if (table.capacity() > 16 && table.size() < table.capacity() / 4) table.rehash(0);
}

}  // namespace dohle::coordinator
