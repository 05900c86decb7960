import 'dart:async';
import 'dart:io';
import 'dart:typed_data';

import 'exception.dart';
import 'generated/error_code.dart';
import 'generated/types.dart';
import 'net/calls.dart';
import 'net/transport.dart';

/// Gets the number of bytes so far, and that of the whole file. A retry begins again at 0.
typedef Progress = void Function(int doneBytes, int totalBytes);

const _anyType = 'application/octet-stream';

/// A transfer is retried after a temporary failure within this time.
const _retryTime = Duration(seconds: 20);

/// A file for `Chat.send`. It waits in the store with its message, so it needs no network.
final class Upload {
  /// [type] is a media type, such as `image/png`. For the other fields, see [Attachment].
  Upload(
    this.bytes, {
    required String name,
    String type = _anyType,
    int? width,
    int? height,
    int? durationMs,
    bool? voice,
  }) : description = Attachment(
         id: '',
         name: name,
         type: type,
         sizeBytes: bytes.length,
         width: width,
         height: height,
         durationMs: durationMs,
         voice: voice,
       );

  /// The content. Do not change it until `send` has completed.
  final Uint8List bytes;

  /// The attachment that the message will have, without its id.
  final Attachment description;
}

/// The files of one conversation. Transfers need a network. Browsers have no [File]: use
/// [uploadStream] and [address] there.
interface class Files {
  /// Applications get this from `Chat.files`.
  const Files(this._calls, this._session);

  final Calls _calls;
  final String _session;

  /// Stores a file for one message. Pass the result to `Chat.send` within a day.
  ///
  /// [type] is a media type, such as `image/png`. The completion of [cancel] ends the transfer with
  /// CANCELLED. Also throws FILE_TOO_LARGE, FILE_TYPE_REFUSED, FILE_QUOTA_EXCEEDED and
  /// FILE_UPLOADS_OFF, and the [FileSystemException] of a file that does not exist.
  Future<Attachment> upload(
    File file, {
    String? name,
    String type = _anyType,
    Progress? onProgress,
    Future<void>? cancel,
  }) async => uploadStream(
    file.openRead,
    name: name ?? file.uri.pathSegments.last,
    sizeBytes: await file.length(),
    type: type,
    onProgress: onProgress,
    cancel: cancel,
  );

  /// Like [upload], for bytes from any source. Each attempt calls [open] again.
  Future<Attachment> uploadStream(
    Stream<List<int>> Function() open, {
    required String name,
    required int sizeBytes,
    String type = _anyType,
    Progress? onProgress,
    Future<void>? cancel,
  }) async {
    final cancellation = _cancellationOf(cancel);
    final about = {'session': _session, 'name': name, 'type': type, 'sizeBytes': sizeBytes};
    // Each attempt has its own id, so that no request can replace the content of another one.
    final id = await _calls.transport.retried(time: _retryTime, () async {
      final id = await _calls.entry(
        'POST',
        'files',
        (json) => json['id'] as String,
        about,
        cancellation,
      );
      try {
        await _calls.authorized(
          (headers) => _calls.transport.exchange(
            'PUT',
            _calls.account.entryUri(_pathOf(id)),
            headers: {...headers, 'content-type': _anyType},
            body: (_counted(open(), sizeBytes, onProgress), sizeBytes),
            cancellation: cancellation,
            read: (_, _, content) => content.drain<void>(),
          ),
        );
        return id;
      } catch (_) {
        // If this fails too, the cluster deletes the upload later.
        _delete(id).ignore();
        rethrow;
      }
    });
    return Attachment(id: id, name: name, type: type, sizeBytes: sizeBytes);
  }

  /// An address for the file or thumbnail with this [id], which needs no token. It is valid for
  /// some minutes. Throws FILE_NOT_FOUND.
  Future<Uri> address(String id) async => _calls.entry('GET', _pathOf(id), (json) {
    final url = json['url'] as String;
    final uri = Uri.parse(url.startsWith('/') ? '${_calls.server.entry}$url' : url);
    return isHttp(uri) ? uri : throw FormatException('the file has no HTTP address', url);
  });

  /// Writes the file or thumbnail with this [id] to [target], which appears only when it is
  /// complete. Never use the name of an attachment as a path: its sender has chosen it. Throws
  /// STORE_FAILED if the file cannot be written.
  Future<void> download(
    String id,
    File target, {
    Progress? onProgress,
    Future<void>? cancel,
  }) async {
    final cancellation = _cancellationOf(cancel);
    final partial = await File(
      '${target.path}.${randomName()}.part',
    ).create().catchError(_diskFailed);
    try {
      await _calls.transport.retried(time: _retryTime, () async {
        final uri = await address(id);
        final output = await partial.open(mode: FileMode.write);
        var written = Future<void>.value();
        Future<void> write(int _, int sizeBytes, Stream<List<int>> content) async {
          await for (final bytes in _counted(content, sizeBytes, onProgress)) {
            await (written = output.writeFrom(bytes).then((_) {}, onError: _diskFailed));
          }
        }

        try {
          await _calls.transport.exchange('GET', uri, cancellation: cancellation, read: write);
        } finally {
          await written.whenComplete(output.close);
        }
      });
      await partial.rename(target.path).catchError(_diskFailed);
    } catch (_) {
      await partial.delete();
      rethrow;
    }
  }

  String _pathOf(String id) =>
      'files/${Uri.encodeComponent(id)}?session=${Uri.encodeQueryComponent(_session)}';

  Future<void> _delete(String id) => _calls.authorized(
    (headers) =>
        _calls.transport.json('DELETE', _calls.account.entryUri(_pathOf(id)), headers: headers),
  );
}

Never _diskFailed(Object error) =>
    throw RingsetException(ErrorCode.storeFailed, 'the file cannot be written', cause: error);

Cancellation _cancellationOf(Future<void>? cancel) {
  final cancellation = Cancellation();
  cancel?.whenComplete(cancellation.cancel).ignore();
  return cancellation;
}

Stream<List<int>> _counted(Stream<List<int>> content, int totalBytes, Progress? onProgress) {
  var doneBytes = 0;
  return content.map((bytes) {
    onProgress?.call(doneBytes += bytes.length, totalBytes);
    return bytes;
  });
}
