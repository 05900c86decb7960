import 'dart:io';

import '../net/http.dart';
import '../net/transport.dart';

export '../store/ffi_sqlite.dart' show FfiSqlite;

/// The default class of this device.
String get platformClass => Platform.isAndroid || Platform.isIOS ? 'mobile' : 'desktop';

/// The default name of this device in the user's list.
String get platformName => 'App on ${Platform.operatingSystem}';

/// Sends requests with `dart:io`.
final class PlatformHttp implements Http {
  /// Calls [create] for each new connection pool.
  PlatformHttp(HttpClient Function()? create) : _create = create ?? HttpClient.new;

  final HttpClient Function() _create;
  HttpClient? _pool;

  @override
  Future<HttpAnswer> send(HttpCall call, Cancellation end, void Function() onSent) async {
    final request = await (_pool ??= _create()).openUrl(call.method, call.uri);
    request.done.ignore();
    end.onCancel(request.abort);
    if (end.isCancelled) throw cancelled;
    onSent();
    request.followRedirects = false;
    call.headers.forEach(request.headers.set);
    if (call.body case (final content, final sizeBytes)) {
      request.contentLength = sizeBytes;
      await request.addStream(content);
    }
    final response = await request.close();
    return (
      status: response.statusCode,
      sizeBytes: response.contentLength,
      retryAfter: response.headers['retry-after']?.first,
      dateMs: _dateOf(response),
      content: response,
    );
  }

  @override
  void closeConnections({bool force = false}) {
    _pool?.close(force: force);
    _pool = null;
  }

  static int? _dateOf(HttpClientResponse response) {
    try {
      return response.headers.date?.millisecondsSinceEpoch;
    } on ArgumentError {
      return null;
    }
  }
}
