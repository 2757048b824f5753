# Copies a file into the synced folder, and returns when every server has it.
# Exit status 3: it is stored here, but the others have not confirmed it. See README.md.
param(
    [Parameter(Mandatory)] [string] $File,
    [Parameter(Mandatory)] [string] $Folder,
    [string] $Node = 'http://127.0.0.1:7441'
)
$ErrorActionPreference = 'Stop'

$stored = Copy-Item -LiteralPath $File -Destination $Folder -PassThru
$request = @{ path = $stored.FullName; nodes = 'all'; timeout_ms = 2000 } | ConvertTo-Json
try {
    Invoke-RestMethod "$Node/v1/wait" -Method Post -ContentType 'application/json' -TimeoutSec 3 `
        -Body ([Text.Encoding]::UTF8.GetBytes($request))
} catch {
    Write-Warning "$($stored.Name) is stored here, but not confirmed: $_"
    exit 3
}
