import 'dart:io' show HttpClient, HttpException;
import 'dart:js_interop';
import 'dart:typed_data';

import '../exception.dart';
import '../generated/error_code.dart';
import '../net/http.dart';
import '../net/transport.dart';
import '../store/sqlite_store.dart';

/// The default class of this device.
String get platformClass => 'web';

/// The default name of this device in the user's list.
String get platformName => 'App in a browser';

/// Lets an application that chooses its store at run time compile for browsers too.
abstract final class FfiSqlite implements SqliteBinding {
  /// Throws UNSUPPORTED.
  static Future<FfiSqlite> open(String path, {String? library}) async =>
      throw const RingsetException(ErrorCode.unsupported, 'in a browser, use a `MemoryStore`');
}

/// A browser has no files, so a repair keeps its entries only in memory.
final class RepairFile {
  /// Ignores the path.
  RepairFile(String _);

  /// Does nothing.
  Future<void> write(Map<String, String> entries) async {}

  /// Always null.
  Future<Map<String, String>?> read() async => null;

  /// Does nothing.
  Future<void> delete() async {}
}

/// Sends requests with `fetch`.
final class PlatformHttp implements Http {
  /// A browser has no [HttpClient].
  PlatformHttp(HttpClient Function()? _);

  @override
  Future<HttpAnswer> send(HttpCall call, Cancellation end, void Function() onSent) async {
    // Not all browsers can stream the body of a request.
    final body = BytesBuilder();
    await call.body?.$1.forEach(body.add);
    final controller = _AbortController();
    end.onCancel(() => controller.abort());
    final options = _Options(
      method: call.method,
      headers: call.headers.jsify(),
      body: call.body == null ? null : body.takeBytes().toJS,
      redirect: 'error',
      signal: controller.signal,
    );
    onSent();
    final response = await _settled(_fetch('${call.uri}', options));
    final dateMs = _parseDate(response.headers.get('date') ?? '');
    return (
      status: response.status,
      sizeBytes: int.tryParse(response.headers.get('content-length') ?? '') ?? -1,
      retryAfter: response.headers.get('retry-after'),
      dateMs: dateMs.isFinite ? dateMs.toInt() : null,
      content: _contentOf(response),
    );
  }

  /// The browser owns the connections, and replaces them when the network changes.
  @override
  void closeConnections({bool force = false}) {}
}

Stream<List<int>> _contentOf(_Response response) async* {
  final reader = response.body?.getReader();
  while (reader != null) {
    final bytes = (await _settled(reader.read())).value;
    if (bytes == null) return;
    yield bytes.toDart;
  }
}

Future<T> _settled<T extends JSAny>(JSPromise<T> promise) =>
    promise.toDart.onError<Object>((error, _) => throw HttpException('$error'));

@JS('fetch')
external JSPromise<_Response> _fetch(String url, _Options options);

@JS('Date.parse')
external double _parseDate(String text);

@JS('AbortController')
extension type _AbortController._(JSObject _) implements JSObject {
  external _AbortController();
  external JSObject get signal;
  external void abort();
}

extension type _Options._(JSObject _) implements JSObject {
  external _Options({String method, JSAny? headers, JSAny? body, String redirect, JSObject signal});
}

extension type _Response(JSObject _) implements JSObject {
  external int get status;
  external _Headers get headers;
  external _Body? get body;
}

extension type _Headers(JSObject _) implements JSObject {
  external String? get(String name);
}

extension type _Body(JSObject _) implements JSObject {
  external _Reader getReader();
}

extension type _Reader(JSObject _) implements JSObject {
  external JSPromise<_Chunk> read();
}

extension type _Chunk(JSObject _) implements JSObject {
  external JSUint8Array? get value;
}
