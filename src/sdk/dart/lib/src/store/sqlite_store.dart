import '../exception.dart';
import '../generated/error_code.dart';
import '../platform/platform.dart' show RepairFile;
import 'store.dart';

/// A statement of SQL, and the texts for its `?`.
typedef SqlStatement = (String sql, List<String> arguments);

/// One connection to SQLite. `FfiSqlite` is such a binding, and an application can fill in another
/// one, such as `sqflite` or `sqlite3`.
abstract interface class SqliteBinding {
  /// Runs one statement outside a transaction, and returns its rows.
  Future<List<List<Object?>>> query(String sql, List<String> arguments);

  /// Runs the statements in one exclusive transaction. After an error, none has an effect.
  Future<void> transaction(List<SqlStatement> statements);

  /// Closes the connection, truncates the file to 0 bytes, and opens it again. SQL cannot empty a
  /// damaged database. Do not delete the file: another isolate may have it open.
  Future<void> recreate();

  /// Closes the connection.
  Future<void> close();
}

/// Each row begins with a page of padding, so that its value lies in overflow pages. SQLite leaves
/// old copies of other content behind when it balances its tree, also with `secure_delete`.
const _pageBytes = 512;

/// `auto_vacuum = FULL`, with which a committed file has no free pages. SQLite does not journal a
/// free page that it reuses. After a crash or a failed commit, that page would be free again, but
/// keep the text of the aborted transaction, and no later deletion would overwrite it.
const _autoVacuumFull = '1';

/// Keeps the data of a client in the table `ringset` of an SQLite database.
///
/// It locks the database until its client pauses, and makes SQLite overwrite deleted content. So
/// give it a file of its own. A repair briefly keeps a second file beside it, ending in `-repair`.
final class SqliteStore implements DurableStore {
  /// Uses the connection, and closes it at the end.
  SqliteStore(this._sqlite);

  final SqliteBinding _sqlite;
  bool _isLocked = false;

  /// Changes when another connection writes; null before the first lock.
  String? _dataVersion;

  /// Null until the path of the database is known.
  RepairFile? _repairFile;

  /// Also completes a repair, whether a crash has interrupted it or [reset] has just begun it.
  @override
  Future<bool> acquire() async {
    if (_isLocked) return false;
    var hasChanged = true;
    try {
      hasChanged = await _lock();
    } catch (error) {
      if (!isDamage(error) || await (await _findRepairFile())?.read() == null) rethrow;
    }
    final file = await _findRepairFile();
    if (await file?.read() case final entries?) {
      final rows = await _unlessDamaged(_select('LIMIT 1', const []));
      if (rows == null || rows.isNotEmpty) await _recreate();
      await _lock();
      await _write(entries);
      await file!.delete();
      hasChanged = true;
    }
    _isLocked = true;
    return hasChanged;
  }

  Future<RepairFile?> _findRepairFile() async {
    if (_repairFile != null) return _repairFile;
    final path = (await _unlessDamaged(
      _query('PRAGMA database_list', const []),
    ))?.firstOrNull?.last;
    return _repairFile = path is String && path != '' ? RepairFile(path) : null;
  }

  /// Returns whether others may have written since the last lock.
  Future<bool> _lock() async {
    if (_dataVersion == null) await _configure();
    await _pragma('locking_mode = EXCLUSIVE');
    try {
      const columns = 'key TEXT PRIMARY KEY, padding BLOB, value TEXT NOT NULL';
      await _transaction(const [('CREATE TABLE IF NOT EXISTS ringset ($columns)', [])]);
    } catch (_) {
      // Two connections that kept their shared locks would block each other for ever.
      await release().onError<Object>((_, _) {});
      rethrow;
    }
    final before = _dataVersion;
    _dataVersion = await _pragma('data_version');
    if (before == null) await _truncate();
    return _dataVersion != before;
  }

  @override
  Future<void> release() async {
    _isLocked = false;
    // SQLite gives up its lock with the next read.
    for (final pragma in const ['locking_mode = NORMAL', 'schema_version', 'shrink_memory']) {
      await _pragma(pragma);
    }
  }

  @override
  Future<bool> hasChanged() async => await _pragma('data_version') != _dataVersion;

  @override
  Future<List<StoreEntry>> read(String prefix) async {
    await acquire();
    return _select('WHERE $_inRange', _rangeOf(prefix));
  }

  @override
  Future<void> write(Map<String, String?> changes) async {
    await acquire();
    await _write(changes);
  }

  Future<void> _write(Map<String, String?> changes) =>
      _transaction([for (final one in changes.entries) _statementFor(one.key, one.value)]);

  /// Reads row by row, so that a damaged page costs only the rows in it.
  @override
  Future<List<StoreEntry>> salvage(String prefix) async {
    final range = _rangeOf(prefix);
    final indexed = await _unlessDamaged(
      _query('SELECT rowid FROM ringset WHERE $_inRange', range),
    );
    if (indexed == null) return _scan(range);
    return [
      for (final [id] in indexed) ...?await _unlessDamaged(_select('WHERE rowid = ?', ['$id'])),
    ];
  }

  @override
  Future<void> reset(Map<String, String> entries) async {
    await (await _findRepairFile())?.write(entries);
    await _recreate();
    // Another isolate can take the lock now. The write is for a store without a repair file.
    await whenUnlocked(() => write(entries), _resetTimeout);
  }

  Future<void> _recreate() {
    _isLocked = false;
    _dataVersion = null;
    return _sqlite.recreate();
  }

  @override
  Future<void> close() => _sqlite.close();

  /// Searches the table without its index. A span of rowids that fails is halved, which narrows
  /// the loss down to the damaged pages.
  Future<List<StoreEntry>> _scan(List<String> range) async {
    final found = <StoreEntry>[];
    // Without the first page, SQLite cannot find the table.
    if (await _unlessDamaged(_select('LIMIT 0', const [])) == null) return found;
    final spans = [(0, _rowidMax)];
    for (var i = 0; i < spans.length && i < _scansMax; i++) {
      final (first, last) = spans[i];
      final clause = 'NOT INDEXED WHERE rowid BETWEEN $first AND $last AND $_inRange';
      final rows = await _unlessDamaged(_select(clause, range));
      found.addAll(rows ?? const []);
      if (rows != null || first == last) continue;
      // Low rowids come first: if the last page is damaged, every span above it fails.
      final middle = (first + last) ~/ 2;
      spans.insertAll(i + 1, [(first, middle), (middle + 1, last)]);
    }
    return found;
  }

  Future<void> _configure() async {
    // A write-ahead log would keep the pages with a recalled text until they are overwritten.
    for (final pragma in const [
      'journal_mode = TRUNCATE',
      'synchronous = FULL',
      'secure_delete = ON',
      'page_size = $_pageBytes',
    ]) {
      await _pragma(pragma);
    }
    // A binding or an earlier version may have created the file with other settings.
    final hasPageSize = await _pragma('page_size') == '$_pageBytes';
    if (hasPageSize && await _pragma('auto_vacuum') == _autoVacuumFull) return;
    await _pragma('auto_vacuum = $_autoVacuumFull');
    await _query('VACUUM', const []);
  }

  /// SQLite truncates the file only after a commit, so a crash in between leaves deleted texts
  /// beyond the last page. Any transaction that frees a page removes them.
  Future<void> _truncate() async {
    final freePage = [_statementFor(_scratchKey, ''), _statementFor(_scratchKey, null)];
    // A full disk must not prevent reading. The next write reports a lasting failure.
    await _transaction(freePage).onError<Object>((_, _) {});
  }

  Future<List<StoreEntry>> _select(String clause, List<String> arguments) async {
    final rows = await _query('SELECT key, value FROM ringset $clause', arguments);
    return decoded(() => [for (final [key, value] in rows) (key as String, value as String)]);
  }

  Future<String> _pragma(String text) async =>
      '${(await _query('PRAGMA $text', const [])).firstOrNull?.first}';

  Future<List<List<Object?>>> _query(String sql, List<String> arguments) =>
      _sqlite.query(sql, arguments).onError<Object>(_classify);

  Future<void> _transaction(List<SqlStatement> statements) =>
      _sqlite.transaction(statements).onError<Object>(_classify);
}

const _resetTimeout = Duration(seconds: 30);
const _scratchKey = 'scratch/';
const _inRange = 'key >= ? AND key < ?';
const _rowidMax = 0xffffffffff;

/// The limit of the queries with which one prefix is searched in a damaged table.
const _scansMax = 2000;

/// Stores a value, or deletes its key for null.
SqlStatement _statementFor(String key, String? value) => value == null
    ? ('DELETE FROM ringset WHERE key = ?', [key])
    : ('INSERT OR REPLACE INTO ringset VALUES (?, zeroblob($_pageBytes), ?)', [key, value]);

/// All keys begin with a letter of ASCII, and a prefix ends with a character of ASCII.
List<String> _rangeOf(String prefix) {
  final last = prefix.length - 1;
  if (last < 0) return const ['', '~'];
  return [
    prefix,
    prefix.replaceRange(last, null, String.fromCharCode(prefix.codeUnitAt(last) + 1)),
  ];
}

Future<T?> _unlessDamaged<T>(Future<T> read) =>
    read.then<T?>((value) => value).catchError((Object _) => null, test: isDamage);

/// Each binding has its own exceptions, but all quote the message of SQLite. Some append the
/// statement with its arguments, which other users have written and which must not match.
Never _classify(Object error, StackTrace trace) {
  final text = error is RingsetException ? '' : '$error'.split(RegExp('INSERT|DELETE|SELECT'))[0];
  if (text.contains(RegExp('malformed|not a database'))) {
    throw RingsetException(ErrorCode.storeDamaged, text, cause: error);
  }
  if (text.contains('database is locked')) {
    throw RingsetException(ErrorCode.dataLocked, text, mayRetry: true, cause: error);
  }
  Error.throwWithStackTrace(error, trace);
}
