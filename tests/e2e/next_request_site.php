<?php
// The application of next_request_test.py. It knows only its own disk.
$folder = getenv('FOLDER');
$file = "$folder/" . basename($_GET['name'] ?? '');
header('X-Served-By: ' . getenv('SERVER'));
switch (basename($_SERVER['PATH_INFO'])) {
    case 'append':
        // As in tus, a client may say where its chunk belongs.
        $offset = $_SERVER['HTTP_UPLOAD_OFFSET'] ?? null;
        if ($offset !== null && (int) $offset !== (is_file($file) ? filesize($file) : 0)) {
            http_response_code(409);
            break;
        }
        file_put_contents($file, fopen('php://input', 'rb'), FILE_APPEND);
        break;
    case 'rename':
        rename($file, "$file.done") or http_response_code(404);
        break;
    case 'digest':
        echo is_file($file) ? md5_file($file) : 'missing';
        break;
    case 'delete':
        unlink($file) or http_response_code(404);
        break;
    case 'count':
        session_start(['save_path' => $folder]);
        echo $_SESSION['count'] = ($_SESSION['count'] ?? 0) + 1;
        break;
}
