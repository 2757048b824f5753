<?php
// A handler for an upload that comes in chunks, each perhaps to another server. See README.md.
//   POST /?id=ID&chunk=N               stores the body as chunk N, counted from 0
//   POST /?id=ID&chunks=COUNT&name=F   joins the chunks into the file F
declare(strict_types=1);

const MAX_CHUNKS = 10000;

$folder = getenv('UPLOAD_FOLDER') ?: '/srv/uploads';
$folder_name = getenv('SYNCLINE_FOLDER') ?: 'uploads'; // as in `syncline folder list`
$node = getenv('SYNCLINE_URL') ?: 'http://127.0.0.1:7441';

function answer(int $status, string $text): never
{
    http_response_code($status);
    exit("$text\n");
}

function parameter(string $name, string $pattern): string
{
    $value = $_GET[$name] ?? null;
    if (!is_string($value) || !preg_match($pattern, $value)) {
        answer(400, "the parameter $name is missing or malformed");
    }
    return $value;
}

// Writes the sources, one after the other, to $target. The target appears whole or not at all.
function store(array $sources, string $target, string $scratch): void
{
    $temporary = "$scratch/tmp-" . bin2hex(random_bytes(8));
    $out = fopen($temporary, 'x') ?: answer(500, 'could not be stored');
    foreach ($sources as $source) {
        $in = fopen($source, 'r');
        if (!$in || stream_copy_to_stream($in, $out) === false) {
            unlink($temporary);
            answer(500, 'could not be stored');
        }
    }
    if (!fclose($out) || !rename($temporary, $target)) {
        answer(500, 'could not be stored');
    }
}

$id = parameter('id', '/^[0-9a-f]{32}$/D'); // random, chosen by the client for this upload
$chunks = "$folder/.chunks";
@mkdir($chunks);

// Each chunk is a file of its own, so no server ever appends to an outdated copy.
if (isset($_GET['chunk'])) {
    $number = (int) parameter('chunk', '/^\d{1,4}$/D');
    store(['php://input'], "$chunks/$id-$number", $chunks);
    answer(202, 'chunk stored');
}

$name = parameter('name', '/^\w[\w.-]{0,120}$/D');
$count = (int) parameter('chunks', '/^[1-9]\d{0,4}$/D');
if ($count > MAX_CHUNKS) {
    answer(400, 'too many chunks');
}
$files = [];
for ($number = 0; $number < $count; $number++) {
    $files[] = $file = "$chunks/$id-$number";
    if (!is_file($file)) {
        // Returns when the node has brought the chunk from the server that took it.
        @file_get_contents("$node/v1/fetch/" . rawurlencode($folder_name) . "/.chunks/$id-$number");
    }
    if (!is_file($file)) {
        answer(409, "send chunk $number again");
    }
}
store($files, "$folder/$name", $chunks);
array_map('unlink', $files);
answer(201, 'stored');
