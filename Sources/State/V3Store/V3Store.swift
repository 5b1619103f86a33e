// The key space of the v3 API: keys with their revisions, leases and alarms.
//
//     RevisionStore   the one writer: it applies commands, and frees what a compaction dropped
//     RevisionView    an immutable version, taken in O(1); all reads go through one
//       KeySpace
//         Tree<Slot>  each key with its newest version, in byte order, counted in the inner nodes
//         History     each change since the compaction, in order, with the version that it replaced
//       LeaseTable    the leases, and the keys of each
//
//     tree      a ──────────────┐     b (unchanged since the compaction)
//                               ▼
//     history   … │ a₂ │ c₁ │ a₃ │ …      a₃ has a₂'s position, and a₂ has the version a₁
//
// A version is the bytes of its `KeyValue`, which tree, history and answers share. Changes name
// each other by position and not by reference. So a compaction only moves the history's start, and
// no chain of objects is freed recursively.
//
// The usual write is a `PlainWrite`, which is applied from the bytes of its entry. Watchers read a
// `HistoryView`, which holds no tree.
//
// A replay leaves the hashing of its writes to other threads (`ChangeSums`).
//
// A command that may visit many keys goes in steps (`LongCommand`), and leaves the ranges of its
// response unread (`DeferredResult`). `MemoryCost` says what the store allocates.
//
// Assertions guard each change, and `RevisionView.brokenInvariant` states what holds for a whole
// version.
//
// The store is pure: it has no I/O, clock, randomness or locks. `RevisionView.records` and
// `RevisionBuilder` take a version to a file and back.
