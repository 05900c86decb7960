import 'dart:collection';

import 'store.dart';

/// A store that ends with the process. A later client can open it again.
final class MemoryStore implements Store {
  final _entries = SplayTreeMap<String, String>();

  @override
  Future<List<StoreEntry>> read(String prefix) async {
    final found = <StoreEntry>[];
    var key = _entries.containsKey(prefix) ? prefix : _entries.firstKeyAfter(prefix);
    for (; key != null && key.startsWith(prefix); key = _entries.firstKeyAfter(key)) {
      found.add((key, _entries[key]!));
    }
    return found;
  }

  @override
  Future<void> write(Map<String, String?> changes) async {
    for (final MapEntry(:key, :value) in changes.entries) {
      if (value == null) {
        _entries.remove(key);
      } else {
        _entries[key] = value;
      }
    }
  }

  @override
  Future<void> close() async {}
}
