import 'dart:convert';
import 'dart:io';

import 'native_sqlite.dart';

/// A file beside a database, which holds its new content while a repair empties and refills it.
final class RepairFile {
  /// Takes the path of the database.
  RepairFile(String path) : _database = File(path), _file = File('$path-repair');

  final File _database;
  final File _file;

  /// Stores the entries durably, unless the database is no plain SQLite file: the content of an
  /// encrypted one must not reach the disk.
  Future<void> write(Map<String, String> entries) async {
    if (!await _database.exists()) return;
    final start = await _database.openRead(0, 6).expand((bytes) => bytes).toList();
    if (String.fromCharCodes(start) != 'SQLite') return;
    await _file.create();
    restrictToOwner(_file.path);
    await _file.writeAsString(jsonEncode(entries), flush: true);
  }

  /// The entries, or null if there are none. A file that a crash has cut short is deleted, because
  /// the database was not emptied yet.
  Future<Map<String, String>?> read() async {
    if (!await _file.exists()) return null;
    try {
      return Map.from(jsonDecode(utf8.decode(await _file.readAsBytes())) as Map);
    } on FormatException {
      await delete();
      return null;
    }
  }

  /// Empties the file first, because a power loss may undo its deletion.
  Future<void> delete() async {
    await _file.writeAsBytes(const [], flush: true);
    await _file.delete();
  }
}
