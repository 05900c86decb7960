// The package has no dependencies, so this is all that its tests need of a framework.
import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:ringset/ringset.dart';

/// Runs the tests one after the other. The exit code is 1 if any has failed.
Future<void> runTests(Map<String, Future<void> Function(Directory folder)> tests) async {
  for (final MapEntry(key: name, value: test) in tests.entries) {
    final folder = Directory.systemTemp.createTempSync('ringset-dart-');
    try {
      await test(folder).timeout(const Duration(seconds: 90));
      print('ok $name');
    } catch (error, trace) {
      print('FAILED $name: $error\n$trace');
      exit(1);
    } finally {
      folder.deleteSync(recursive: true);
    }
  }
}

/// Compares two values by their JSON.
void same(Object? actual, Object? expected, [String what = '']) {
  String text(Object? value) =>
      jsonEncode(value, toEncodable: (other) => (other as Iterable<Object?>).toList());
  if (text(actual) != text(expected)) throw StateError('$what ${text(actual)} ≠ ${text(expected)}');
}

Future<RingsetException> fails(Future<Object?> call, ErrorCode code) async {
  try {
    await call;
  } on RingsetException catch (error) {
    if (error.code == code) return error;
    rethrow;
  }
  throw StateError('the call did not fail with ${code.name}');
}

extension Waiting<T> on Stream<T> {
  /// The first value that passes the test.
  Future<T> until(bool Function(T) test) {
    final trace = StackTrace.current;
    return firstWhere(test).timeout(
      const Duration(seconds: 60),
      onTimeout: () => Error.throwWithStackTrace(StateError('no such value'), trace),
    );
  }
}
