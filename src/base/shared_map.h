// SharedMap: an ordered map whose copies share what they have in common.
//
// For values that many readers hold while one writer changes them bit by bit: a copy costs one
// pointer for each 64 to 128 elements, a change copies the pointers of one block and makes one new
// element. Elements never change; what Set replaces lives on in the copies that have it.
//
// A copy may be read by any thread while others are changed; one object is as thread-safe as a
// vector.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "base/check.h"

namespace cairn::base {

template <typename Key, typename Value>
class SharedMap {
 public:
  using value_type = std::pair<const Key, Value>;

 private:
  using Element = std::shared_ptr<const value_type>;
  using Block = std::vector<Element>;  // in order, never empty
  using Blocks = std::vector<std::shared_ptr<const Block>>;

 public:
  // In the order of the keys. Valid until the map it came from changes.
  class const_iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = SharedMap::value_type;
    using difference_type = std::ptrdiff_t;
    using pointer = const value_type*;
    using reference = const value_type&;

    const_iterator() = default;
    reference operator*() const { return *(*(*blocks_)[block_])[at_]; }
    pointer operator->() const { return &**this; }
    const_iterator& operator++() {
      if (++at_ == (*blocks_)[block_]->size()) {
        ++block_;
        at_ = 0;
      }
      return *this;
    }
    const_iterator operator++(int) {
      const_iterator old = *this;
      ++*this;
      return old;
    }
    friend bool operator==(const const_iterator&, const const_iterator&) = default;

   private:
    friend class SharedMap;
    const_iterator(const Blocks& blocks, size_t block, size_t at)
        : blocks_(&blocks), block_(block), at_(at) {}
    const Blocks* blocks_ = nullptr;
    size_t block_ = 0;
    size_t at_ = 0;
  };

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  const_iterator begin() const { return {blocks_, 0, 0}; }
  const_iterator end() const { return {blocks_, blocks_.size(), 0}; }

  // Of any type that compares with Key.
  template <typename K>
  const_iterator find(const K& key) const {
    const size_t block = BlockOf(key);
    if (block == blocks_.size()) return end();
    const size_t at = PlaceIn(*blocks_[block], key);
    return key < (*blocks_[block])[at]->first ? end() : const_iterator(blocks_, block, at);
  }
  // The first element that is not before the key.
  template <typename K>
  const_iterator lower_bound(const K& key) const {
    const size_t block = BlockOf(key);
    return block == blocks_.size() ? end()
                                   : const_iterator(blocks_, block, PlaceIn(*blocks_[block], key));
  }
  template <typename K>
  bool contains(const K& key) const {
    return find(key) != end();
  }
  // The key is there.
  template <typename K>
  const Value& at(const K& key) const {
    const const_iterator found = find(key);
    CAIRN_CHECK(found != end(), "a shared map has the key that it is asked for");
    return found->second;
  }

  // Adds the element, or puts it in the place of the one with this key.
  void Set(Key key, Value value) {
    const size_t block = std::min(BlockOf(key), blocks_.empty() ? 0 : blocks_.size() - 1);
    auto changed =
        blocks_.empty() ? std::make_shared<Block>() : std::make_shared<Block>(*blocks_[block]);
    const size_t at = PlaceIn(*changed, key);
    const bool known = at < changed->size() && !(key < (*changed)[at]->first);
    auto element = std::make_shared<const value_type>(std::move(key), std::move(value));
    if (known) {
      (*changed)[at] = std::move(element);
    } else {
      changed->insert(changed->begin() + static_cast<std::ptrdiff_t>(at), std::move(element));
      ++size_;
    }
    if (blocks_.empty()) {
      blocks_.push_back(std::move(changed));
    } else if (changed->size() <= kMostInBlock) {
      blocks_[block] = std::move(changed);
    } else {
      const auto middle = changed->begin() + kMostInBlock / 2;
      blocks_.insert(blocks_.begin() + static_cast<std::ptrdiff_t>(block) + 1,
                     std::make_shared<const Block>(middle, changed->end()));
      blocks_[block] = std::make_shared<const Block>(changed->begin(), middle);
    }
  }

  // False when it was not there.
  template <typename K>
  bool erase(const K& key) {
    const const_iterator found = find(key);
    if (found == end()) return false;
    auto changed = std::make_shared<Block>(*blocks_[found.block_]);
    changed->erase(changed->begin() + static_cast<std::ptrdiff_t>(found.at_));
    if (changed->empty()) {
      blocks_.erase(blocks_.begin() + static_cast<std::ptrdiff_t>(found.block_));
    } else {
      blocks_[found.block_] = std::move(changed);
    }
    --size_;
    return true;
  }

  // Calls `visit(key, before, after)` for each element that one of two maps has and the other has
  // not, or has another in its place: pointers, null where there is none. What the maps share costs
  // nothing.
  template <typename Visit>
  static void ForEachDifference(const SharedMap& before, const SharedMap& after, Visit visit) {
    const_iterator old = before.begin();
    const_iterator now = after.begin();
    while (old != before.end() || now != after.end()) {
      if (old != before.end() && now != after.end()) {
        if (old.at_ == 0 && now.at_ == 0 &&
            before.blocks_[old.block_] == after.blocks_[now.block_]) {
          ++old.block_;
          ++now.block_;
          continue;
        }
        if (!(old->first < now->first) && !(now->first < old->first)) {
          if (&*old != &*now) visit(now->first, &old->second, &now->second);
          ++old;
          ++now;
          continue;
        }
      }
      const bool gone = now == after.end() || (old != before.end() && old->first < now->first);
      if (gone) {
        visit(old->first, &old->second, static_cast<const Value*>(nullptr));
        ++old;
      } else {
        visit(now->first, static_cast<const Value*>(nullptr), &now->second);
        ++now;
      }
    }
  }

  friend bool operator==(const SharedMap& a, const SharedMap& b) {
    return a.size_ == b.size_ && std::equal(a.begin(), a.end(), b.begin());
  }

 private:
  static constexpr size_t kMostInBlock = 128;

  // The first block that may hold the key: the last of its keys is not before it.
  template <typename K>
  size_t BlockOf(const K& key) const {
    const auto found = std::partition_point(
        blocks_.begin(), blocks_.end(),
        [&](const std::shared_ptr<const Block>& block) { return block->back()->first < key; });
    return static_cast<size_t>(found - blocks_.begin());
  }
  template <typename K>
  static size_t PlaceIn(const Block& block, const K& key) {
    const auto found = std::partition_point(
        block.begin(), block.end(), [&](const Element& element) { return element->first < key; });
    return static_cast<size_t>(found - block.begin());
  }

  Blocks blocks_;
  size_t size_ = 0;
};

}  // namespace cairn::base
