import '../store/store.dart';

/// The changes that the next transaction writes. A value of null deletes its key.
typedef Changes = Map<String, String?>;

/// The rows with one prefix, all in memory. Each change is also noted for the next transaction.
final class Table<T extends Object> {
  /// Begins empty. [_prefix] ends with `/`.
  Table(this._prefix, this._changes, this._encode, this._decode, {this.onRemove});

  final String _prefix;
  final Changes _changes;
  final String Function(T) _encode;
  final T Function(String) _decode;

  /// Deletes what belongs to a row that is deleted.
  final void Function(String key, T value)? onRemove;

  /// The rows by their keys: the stored ones in the order of the keys, then the later ones.
  final Map<String, T> rows = {};

  /// Whether a row has changed since the owner has reset this.
  bool isChanged = true;

  /// Replaces the rows by the stored ones.
  Future<void> load(Store store) async {
    final entries = [...await store.read(_prefix)]..sort((a, b) => a.$1.compareTo(b.$1));
    final stored = decoded(
      () => {for (final (key, value) in entries) key.substring(_prefix.length): _decode(value)},
    );
    rows
      ..clear()
      ..addAll(stored);
    isChanged = true;
  }

  /// The row with this key.
  T? operator [](String key) => rows[key];

  /// Stores a row, or deletes it for null.
  void operator []=(String key, T? value) {
    if (value == null) {
      final removed = rows.remove(key);
      if (removed == null) return;
      onRemove?.call(key, removed);
    } else {
      rows[key] = value;
    }
    _changes['$_prefix$key'] = value == null ? null : _encode(value);
    isChanged = true;
  }

  /// Deletes the rows for which [test] is true.
  void removeWhere(bool Function(String key, T value) test) {
    for (final MapEntry(:key, :value) in rows.entries.toList()) {
      if (test(key, value)) this[key] = null;
    }
  }

  /// Deletes the rows with the lowest [rank] until [count] are left.
  void keep(int count, int Function(T) rank) {
    if (rows.length <= count) return;
    final all = rows.entries.toList()..sort((a, b) => rank(b.value).compareTo(rank(a.value)));
    for (final row in all.skip(count)) {
      this[row.key] = null;
    }
  }
}
