import 'dart:async';
import 'dart:io';
import 'dart:isolate';

import '../exception.dart';
import '../generated/error_code.dart';
import 'native_sqlite.dart';
import 'sqlite_store.dart';

typedef _Task = Object? Function(NativeSqlite);

/// A binding to a shared library of SQLite, by `dart:ffi`. An isolate of its own runs the
/// statements, so that the user interface never waits for the disk.
final class FfiSqlite implements SqliteBinding {
  FfiSqlite._(this._path, this._library);

  final String _path;
  final String _library;
  SendPort? _tasks;

  /// Opens or creates the database at [path]. Throws STORE_FAILED.
  ///
  /// [library] is the name or the path of the shared library. The default is that of the operating
  /// system. Android offers none to applications, so they must bundle `libsqlite3.so`.
  static Future<FfiSqlite> open(String path, {String? library}) async {
    final binding = FfiSqlite._(path, library ?? _systemLibrary);
    await binding._connect();
    return binding;
  }

  Future<void> _connect() async {
    final opened = ReceivePort();
    await Isolate.spawn(_serve, (opened.sendPort, _path, _library));
    _tasks = _unwrap(await opened.first) as SendPort;
  }

  static String get _systemLibrary => switch (Platform.operatingSystem) {
    'macos' || 'ios' => '/usr/lib/libsqlite3.dylib',
    'windows' => 'winsqlite3.dll',
    'android' => 'libsqlite3.so',
    _ => 'libsqlite3.so.0',
  };

  @override
  Future<List<List<Object?>>> query(String sql, List<String> arguments) async =>
      await _run(_queryTask(sql, arguments)) as List<List<Object?>>;

  @override
  Future<void> transaction(List<SqlStatement> statements) => _run(_transactionTask(statements));

  @override
  Future<void> recreate() async {
    final file = File(_path);
    final start = String.fromCharCodes(await file.openRead(0, 6).expand((bytes) => bytes).toList());
    // A database consists of whole pages. The file of another program must not be overwritten.
    if (start != 'SQLite' && await file.length() % 512 != 0) {
      throw RingsetException(ErrorCode.storeDamaged, '$_path is not a database');
    }
    await close();
    try {
      await file.writeAsBytes(const [], flush: true);
    } finally {
      await _connect();
    }
  }

  @override
  Future<void> close() async {
    if (_tasks == null) return;
    final closed = _run(null);
    _tasks = null;
    await closed;
  }

  Future<Object?> _run(_Task? task) async {
    final tasks = _tasks;
    if (tasks == null) throw const RingsetException(ErrorCode.storeFailed, 'the store is closed');
    final answer = ReceivePort();
    tasks.send((task, answer.sendPort));
    return _unwrap(await answer.first);
  }
}

// A closure takes its whole context to the other isolate, so these have none but their arguments.
_Task _queryTask(String sql, List<String> arguments) =>
    (sqlite) => sqlite.query(sql, arguments);

_Task _transactionTask(List<SqlStatement> statements) => (sqlite) {
  sqlite.transaction(statements);
  return null;
};

Object? _unwrap(Object? answer) => answer is RingsetException ? throw answer : answer;

Object? _attempt(Object? Function() call) {
  try {
    return call();
  } on RingsetException catch (error) {
    return error;
  } catch (error) {
    return RingsetException(ErrorCode.storeFailed, '$error');
  }
}

/// Runs tasks in their order. The task null closes the database.
void _serve((SendPort, String, String) start) {
  final (opened, path, library) = start;
  final sqlite = _attempt(() => NativeSqlite(library, path));
  if (sqlite is! NativeSqlite) return opened.send(sqlite);
  final tasks = ReceivePort();
  tasks.listen((message) {
    final (task, answer) = message as (_Task?, SendPort);
    if (task == null) {
      sqlite.close();
      tasks.close();
    }
    answer.send(_attempt(() => task?.call(sqlite)));
  });
  opened.send(tasks.sendPort);
}
