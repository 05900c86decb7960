import 'dart:convert';
import 'dart:ffi';
import 'dart:io';
import 'dart:typed_data';

import '../exception.dart';
import '../generated/error_code.dart';
import 'sqlite_store.dart';
import 'store.dart';

typedef _Handle = Pointer<Void>;
typedef _Text = Pointer<Uint8>;
typedef _Output = Pointer<_Handle>;

// The constants of https://sqlite.org/rescode.html and https://sqlite.org/c3ref/open.html.
const _ok = 0, _busy = 5, _corrupt = 11, _notADatabase = 26, _row = 100, _done = 101;
const _readWriteCreate = 0x2 | 0x4;

/// The functions of the C interface that the store needs.
final class _Library {
  _Library(this._library);

  final DynamicLibrary _library;

  late final malloc = _library.lookupFunction<_Handle Function(Int), _Handle Function(int)>(
    'sqlite3_malloc',
  );
  late final freePointer = _library.lookup<NativeFunction<Void Function(_Handle)>>('sqlite3_free');
  late final free = freePointer.asFunction<void Function(_Handle)>();
  late final open = _library
      .lookupFunction<
        Int Function(_Text, _Output, Int, _Text),
        int Function(_Text, _Output, int, _Text)
      >('sqlite3_open_v2');
  late final closePointer = _library.lookup<NativeFinalizerFunction>('sqlite3_close_v2');
  late final close = closePointer.asFunction<void Function(_Handle)>();
  late final errorText = _library.lookupFunction<_Text Function(_Handle), _Text Function(_Handle)>(
    'sqlite3_errmsg',
  );
  late final prepare = _library
      .lookupFunction<
        Int Function(_Handle, _Text, Int, _Output, _Handle),
        int Function(_Handle, _Text, int, _Output, _Handle)
      >('sqlite3_prepare_v2');
  late final bindText = _library
      .lookupFunction<
        Int Function(_Handle, Int, _Text, Int, _Handle),
        int Function(_Handle, int, _Text, int, _Handle)
      >('sqlite3_bind_text');
  late final columnText = _library
      .lookupFunction<_Text Function(_Handle, Int), _Text Function(_Handle, int)>(
        'sqlite3_column_text',
      );
  late final columnBytes = _library
      .lookupFunction<Int Function(_Handle, Int), int Function(_Handle, int)>(
        'sqlite3_column_bytes',
      );
  late final columnCount = _ofHandle('sqlite3_column_count');
  late final step = _ofHandle('sqlite3_step');
  late final finalize = _ofHandle('sqlite3_finalize');
  late final isAutocommit = _ofHandle('sqlite3_get_autocommit');

  int Function(_Handle) _ofHandle(String name) =>
      _library.lookupFunction<Int Function(_Handle), int Function(_Handle)>(name);
}

/// 0600.
const _ownerOnlyMode = 0x180;

@Native<Int Function(_Text, UnsignedInt)>(symbol: 'chmod', isLeaf: true)
external int _chmod(_Text path, int mode);

/// Lets only its owner read and write a file.
void restrictToOwner(String path) {
  if (Platform.isWindows) return;
  final text = utf8.encode('$path\u0000');
  _chmod(text.address, _ownerOnlyMode);
}

/// A blocking connection to SQLite, whose values are all texts.
final class NativeSqlite implements Finalizable {
  /// Opens or creates a database.
  NativeSqlite(String library, String path) : _c = _Library(DynamicLibrary.open(library)) {
    final (text, _) = _copy(path);
    final isNew = !File(path).existsSync();
    final (code, handle) = _receive((output) => _c.open(text, output, _readWriteCreate, nullptr));
    // The file will have a secret. SQLite gives its journals the same mode.
    if (isNew && code == _ok) restrictToOwner(path);
    _c.free(text.cast());
    _database = handle;
    // A hot restart of Flutter ends the isolate without `close`. The lock must not outlive it.
    _finalizer.attach(this, handle, detach: this);
    if (code == _ok) return;
    final error = _errorOf(code);
    close();
    throw error;
  }

  final _Library _c;
  late final _Handle _database;
  late final _finalizer = NativeFinalizer(_c.closePointer);

  /// See [SqliteBinding.query].
  List<List<Object?>> query(String sql, List<String> arguments) {
    final (text, length) = _copy(sql);
    final (code, statement) = _receive((to) => _c.prepare(_database, text, length, to, nullptr));
    _c.free(text.cast());
    try {
      _check(code);
      for (final (index, argument) in arguments.indexed) {
        final (text, length) = _copy(argument);
        _check(_c.bindText(statement, index + 1, text, length, _c.freePointer.cast()));
      }
      final rows = <List<Object?>>[];
      while (_check(_c.step(statement)) == _row) {
        rows.add([for (var i = 0; i < _c.columnCount(statement); i++) _column(statement, i)]);
      }
      return rows;
    } finally {
      _c.finalize(statement);
    }
  }

  /// See [SqliteBinding.transaction].
  void transaction(List<SqlStatement> statements) {
    query('BEGIN EXCLUSIVE', const []);
    try {
      for (final (sql, arguments) in statements) {
        query(sql, arguments);
      }
      query('COMMIT', const []);
    } finally {
      // SQLite rolls back by itself after some errors.
      if (_c.isAutocommit(_database) == 0) query('ROLLBACK', const []);
    }
  }

  /// Closes the connection.
  void close() {
    _finalizer.detach(this);
    _c.close(_database);
  }

  String? _column(_Handle statement, int index) {
    final text = _c.columnText(statement, index);
    if (text == nullptr) return null;
    final bytes = Uint8List.fromList(text.asTypedList(_c.columnBytes(statement, index)));
    return decoded(() => utf8.decode(bytes));
  }

  _Handle _allocate(int sizeBytes) {
    final memory = _c.malloc(sizeBytes);
    if (memory != nullptr) return memory;
    throw const RingsetException(ErrorCode.storeFailed, 'SQLite is out of memory');
  }

  /// The text in native memory, with a final zero, and its length without that.
  (_Text, int) _copy(String text) {
    final bytes = utf8.encode(text);
    final memory = _allocate(bytes.length + 1).cast<Uint8>();
    memory.asTypedList(bytes.length + 1)
      ..setAll(0, bytes)
      ..last = 0;
    return (memory, bytes.length);
  }

  /// The result code of a function, and the handle that it has written.
  (int, _Handle) _receive(int Function(_Output) call) {
    final output = _allocate(sizeOf<_Handle>()).cast<_Handle>()..value = nullptr;
    final result = (call(output), output.value);
    _c.free(output.cast());
    return result;
  }

  int _check(int code) =>
      code == _ok || code == _row || code == _done ? code : throw _errorOf(code);

  RingsetException _errorOf(int code) {
    final text = _c.errorText(_database);
    var length = 0;
    while (text[length] != 0) {
      length++;
    }
    final message = 'SQLite: ${utf8.decode(text.asTypedList(length), allowMalformed: true)}';
    return switch (code) {
      _busy => RingsetException(
        ErrorCode.dataLocked,
        '$message; another client is using the store',
        mayRetry: true,
      ),
      _corrupt || _notADatabase => RingsetException(ErrorCode.storeDamaged, message),
      _ => RingsetException(ErrorCode.storeFailed, message, mayRetry: true),
    };
  }
}
