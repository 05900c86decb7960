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

/// Converts a store to the next format. It returns the changes, which are written together.
typedef Migration = Future<Map<String, String?>> Function(Store store);

/// The migration at index N leads to the format N + 1. A released entry never changes.
final List<Migration> migrations = [(_) async => {}];

const _formatKey = 'format/';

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
      'a later version has written the store, in the format $format; it was not changed',
    );
  }
  for (var next = format; next < steps.length; next++) {
    await store.write({...await steps[next](store), _formatKey: '${next + 1}'});
  }
}

/// Gives the errors of another store the code STORE_FAILED.
final class CodedStore implements Store {
  /// Wraps the store of the application.
  const CodedStore(this._store);

  final Store _store;

  @override
  Future<List<StoreEntry>> read(String prefix) => _guard(() => _store.read(prefix));

  @override
  Future<void> write(Map<String, String?> changes) => _guard(() => _store.write(changes));

  @override
  Future<void> close() => _guard(_store.close);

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
