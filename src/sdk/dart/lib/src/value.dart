/// Gives an immutable class `==`, `hashCode` and `toString` by its content.
mixin Value {
  /// The fields that are compared and printed, by their names.
  Map<String, Object?> get properties;

  @override
  bool operator ==(Object other) =>
      identical(this, other) ||
      other is Value && other.runtimeType == runtimeType && _equal(properties, other.properties);

  @override
  int get hashCode => _hash(properties);

  @override
  String toString() =>
      '$runtimeType(${properties.entries.map((one) => '${one.key}: ${one.value}').join(', ')})';
}

bool _equal(Object? a, Object? b) =>
    identical(a, b) ||
    switch ((a, b)) {
      (final List<Object?> a, final List<Object?> b) =>
        a.length == b.length && a.indexed.every((item) => _equal(item.$2, b[item.$1])),
      (final Set<Object?> a, final Set<Object?> b) => a.length == b.length && a.containsAll(b),
      (final Map<Object?, Object?> a, final Map<Object?, Object?> b) =>
        a.length == b.length && a.keys.every((key) => b.containsKey(key) && _equal(a[key], b[key])),
      _ => a == b,
    };

int _hash(Object? value) => switch (value) {
  List<Object?>() => Object.hashAll(value.map(_hash)),
  Set<Object?>() => Object.hashAllUnordered(value),
  Map<Object?, Object?>() => Object.hashAllUnordered(
    value.entries.map((one) => Object.hash(one.key, _hash(one.value))),
  ),
  _ => value.hashCode,
};
