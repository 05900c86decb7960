import 'dart:io';

import '../net/http.dart';
import '../net/transport.dart';

export '../store/ffi_sqlite.dart' show FfiSqlite;
export '../store/repair_file.dart' show RepairFile;

/// The default class of this device.
String get platformClass => Platform.isAndroid || Platform.isIOS ? 'mobile' : 'desktop';

/// The default name of this device in the user's list.
String get platformName => 'App on ${Platform.operatingSystem}';

const _avoidedMax = 64;

/// Sends requests with `dart:io`.
final class PlatformHttp implements Http {
  /// Calls [create] for each new connection pool.
  PlatformHttp(HttpClient Function()? create) : _create = create;

  final HttpClient Function()? _create;
  HttpClient? _pool;

  /// The IP addresses whose servers were unavailable, the most recent last.
  final _avoided = <String>[];

  @override
  Future<HttpAnswer> send(HttpCall call, Cancellation end, void Function() onSent) async {
    final request = await (_pool ??= _openPool()).openUrl(call.method, call.uri);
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
    final server = response.connectionInfo?.remoteAddress.address;
    final isUnavailable = response.statusCode >= 502 && response.statusCode <= 504;
    // An app that configures its own client also chooses its addresses.
    final isDefault = _create == null && HttpOverrides.current == null;
    if (isUnavailable && isDefault && server != null && server != call.uri.host) {
      _avoid(server);
      closeConnections();
    }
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

  HttpClient _openPool() =>
      _create?.call() ?? (HttpClient()..connectionFactory = _avoided.isEmpty ? null : _connect);

  void _avoid(String address) {
    _avoided
      ..remove(address)
      ..add(address);
    if (_avoided.length > _avoidedMax) _avoided.removeAt(0);
  }

  /// Connects to the address of the host that has not failed for the longest time.
  Future<ConnectionTask<Socket>> _connect(Uri uri, String? proxyHost, int? proxyPort) async {
    if (proxyHost != null) return Socket.startConnect(proxyHost, proxyPort!);
    int rank(InternetAddress one) => _avoided.indexOf(one.address);
    final to = (await InternetAddress.lookup(uri.host)).reduce((a, b) => rank(b) < rank(a) ? b : a);
    _avoid(to.address);
    // The result of a lookup keeps the hostname, against which the certificate is verified.
    final ConnectionTask<Socket> task = uri.isScheme('https')
        ? await SecureSocket.startConnect(to, uri.port)
        : await Socket.startConnect(to, uri.port);
    task.socket.then((_) => _avoided.remove(to.address)).ignore();
    return task;
  }

  static int? _dateOf(HttpClientResponse response) {
    try {
      return response.headers.date?.millisecondsSinceEpoch;
    } on ArgumentError {
      return null;
    }
  }
}
