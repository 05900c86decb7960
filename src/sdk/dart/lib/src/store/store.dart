import '../exception.dart';
import '../generated/error_code.dart';

/// A key and its value.
typedef StoreEntry = (String key, String value);

/// Where a client keeps its data. Most applications use `SqliteStore`.
///
/// A store belongs to one client at a time, which makes one call at a time. It has the secret of
/// the sign-in and the texts of messages, so keep it in the private folder of the application.
abstract interface class Store {
  /// The entries whose keys begin with [prefix], in any order. A prefix ends with `/` or a tab, or
  /// is empty.
  Future<List<StoreEntry>> read(String prefix);

  /// Stores all changes durably, or none. A value of null deletes its key.
  Future<void> write(Map<String, String?> changes);

  /// Releases the store.
  Future<void> close();
}

/// A store in a file, which several isolates take turns to use, and which can be damaged.
abstract interface class DurableStore implements Store {
  /// Takes the lock, or throws DATA_LOCKED. Returns whether others may have written meanwhile.
  Future<bool> acquire();

  /// Lets another client take the lock.
  Future<void> release();

  /// Whether others have written since [release]. It keeps no lock, and may throw DATA_LOCKED.
  Future<bool> hasChanged();

  /// Like [read] for a damaged store: the entries that are still readable.
  Future<List<StoreEntry>> salvage(String prefix);

  /// Replaces the whole content, however damaged it is.
  Future<void> reset(Map<String, String> entries);
}

/// Converts a store to the next format. It returns the changes, which are written together.
typedef Migration = Future<Map<String, String?>> Function(Store store);

/// The migration at index N leads to the format N + 1. A released entry never changes.
final List<Migration> migrations = [
  (_) async => {},
  // Only adds fields. Version 2.2.0 must refuse them: it would send messages without their files.
  (_) async => {},
];

const _formatKey = 'format/';

/// The content of a new store.
Map<String, String> get blankEntries => {_formatKey: '${migrations.length}'};

/// Brings a store to the newest format. Throws FORMAT_TOO_NEW and STORE_DAMAGED.
Future<void> migrate(Store store, List<Migration> steps) async {
  final stored = (await store.read(_formatKey)).firstOrNull;
  final format = stored == null ? 0 : int.tryParse(stored.$2);
  if (format == null || format < 0) {
    throw const RingsetException(ErrorCode.storeDamaged, 'the store has an invalid format');
  }
  if (format > steps.length) {
    throw RingsetException(
      ErrorCode.formatTooNew,
      'a newer SDK version wrote this store in format $format; it was not changed',
    );
  }
  for (var next = format; next < steps.length; next++) {
    await store.write({...await steps[next](store), _formatKey: '${next + 1}'});
  }
}

/// Gives any store the methods of a [DurableStore], and gives its errors a code.
final class CodedStore implements DurableStore {
  /// Wraps the store of the application.
  const CodedStore(this._store);

  final Store _store;

  @override
  Future<List<StoreEntry>> read(String prefix) => _guard(() => _store.read(prefix));

  @override
  Future<void> write(Map<String, String?> changes) => _guard(() => _store.write(changes));

  @override
  Future<void> close() => _guard(_store.close);

  @override
  Future<bool> acquire() async => _store is DurableStore && await _guard(_store.acquire);

  @override
  Future<void> release() async => _store is DurableStore ? _guard(_store.release) : null;

  @override
  Future<bool> hasChanged() async => _store is DurableStore && await _guard(_store.hasChanged);

  @override
  Future<List<StoreEntry>> salvage(String prefix) =>
      _store is DurableStore ? _guard(() => _store.salvage(prefix)) : read(prefix);

  @override
  Future<void> reset(Map<String, String> entries) async => _store is DurableStore
      ? _guard(() => _store.reset(entries))
      : write({for (final (key, _) in await read('')) key: null, ...entries});

  Future<T> _guard<T>(Future<T> Function() call) async {
    try {
      return await call();
    } on RingsetException {
      rethrow;
    } catch (error) {
      throw RingsetException(ErrorCode.storeFailed, '$error', mayRetry: true, cause: error);
    }
  }
}

/// Runs a function that decodes stored values. Throws STORE_DAMAGED if it fails.
T decoded<T>(T Function() decode) {
  try {
    return decode();
  } catch (error) {
    throw RingsetException(ErrorCode.storeDamaged, 'a stored value is damaged', cause: error);
  }
}

/// Whether the content of the store is damaged, so that a retry cannot help.
bool isDamage(Object? error) => error is RingsetException && error.code == ErrorCode.storeDamaged;

const _lockRetryDelay = Duration(milliseconds: 100);

/// Repeats [call] while it throws DATA_LOCKED, for at most [timeout].
Future<T> whenUnlocked<T>(Future<T> Function() call, Duration timeout) async {
  final waited = Stopwatch()..start();
  while (true) {
    try {
      return await call();
    } on RingsetException catch (error) {
      if (error.code != ErrorCode.dataLocked || waited.elapsed >= timeout) rethrow;
      await Future<void>.delayed(_lockRetryDelay);
    }
  }
}
