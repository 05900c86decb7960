import 'store.dart';

/// A statement of SQL, and the texts for its `?`.
typedef SqlStatement = (String sql, List<String> arguments);

/// One connection to SQLite. `FfiSqlite` is such a binding, and an application can fill in another
/// one, such as `sqflite` or `sqlite3`.
abstract interface class SqliteBinding {
  /// Runs one statement outside a transaction, and returns its rows.
  Future<List<List<Object?>>> query(String sql, List<String> arguments);

  /// Runs the statements in one transaction. After an error, none has an effect.
  Future<void> transaction(List<SqlStatement> statements);

  /// Closes the connection.
  Future<void> close();
}

/// Each row begins with a page of padding, so that its value lies in overflow pages. SQLite leaves
/// old copies of other content behind when it balances its tree, also with `secure_delete`.
const _pageBytes = 512;

/// Keeps the data of a client in the table `ringset` of an SQLite database.
///
/// It locks the database for its lifetime, and makes SQLite overwrite deleted content. So give it a
/// file of its own.
final class SqliteStore implements Store {
  /// Uses the connection, and closes it at the end.
  SqliteStore(this._sqlite);

  final SqliteBinding _sqlite;
  late final Future<void> _ready = _prepare();

  Future<void> _prepare() async {
    // A write-ahead log would keep the pages with a recalled text until they are overwritten.
    for (final pragma in const [
      'locking_mode = EXCLUSIVE',
      'journal_mode = TRUNCATE',
      'synchronous = FULL',
      'secure_delete = ON',
      'page_size = $_pageBytes',
    ]) {
      await _sqlite.query('PRAGMA $pragma', const []);
    }
    // A binding may have created the file with another size of pages.
    final [[pageBytes]] = await _sqlite.query('PRAGMA page_size', const []);
    if ('$pageBytes' != '$_pageBytes') await _sqlite.query('VACUUM', const []);
    const columns = 'key TEXT PRIMARY KEY, padding BLOB, value TEXT NOT NULL';
    await _sqlite.transaction(const [('CREATE TABLE IF NOT EXISTS ringset ($columns)', [])]);
  }

  @override
  Future<List<StoreEntry>> read(String prefix) async {
    await _ready;
    // All keys begin with a letter of ASCII, and a prefix ends with a character of ASCII.
    final last = prefix.length - 1;
    final end = last < 0
        ? '~'
        : prefix.replaceRange(last, null, String.fromCharCode(prefix.codeUnitAt(last) + 1));
    const sql = 'SELECT key, value FROM ringset WHERE key >= ? AND key < ?';
    final rows = await _sqlite.query(sql, [prefix, end]);
    return [for (final [key, value] in rows) (key as String, value as String)];
  }

  @override
  Future<void> write(Map<String, String?> changes) async {
    await _ready;
    await _sqlite.transaction([
      for (final MapEntry(:key, :value) in changes.entries)
        value == null
            ? ('DELETE FROM ringset WHERE key = ?', [key])
            : ('INSERT OR REPLACE INTO ringset VALUES (?, zeroblob($_pageBytes), ?)', [key, value]),
    ]);
  }

  @override
  Future<void> close() => _sqlite.close();
}
