; The installer; /S makes it silent. scripts/windows/pack defines VERSION, TREE and OUTPUT.
; It offers no choice of directory: the service runs as SYSTEM, and only Program Files is sure to be
; closed to other users.
Target amd64-unicode
!include LogicLib.nsh
!include WinMessages.nsh
!include WordFunc.nsh

!define UNINSTALL_KEY "Software\Microsoft\Windows\CurrentVersion\Uninstall\Syncline"
!define SERVICE_KEY "System\CurrentControlSet\Services\Syncline"
!define ENVIRONMENT_KEY "System\CurrentControlSet\Control\Session Manager\Environment"
!define FIREWALL '"$SYSDIR\netsh.exe" advfirewall firewall'
!define START_AT_BOOT 2

Name "Syncline ${VERSION}"
OutFile "${OUTPUT}"
InstallDir "$PROGRAMFILES64\Syncline"
RequestExecutionLevel admin
LicenseData "${TREE}/doc/LICENSE"
AllowSkipFiles off
ShowInstDetails show
CompletedText "Next, in a new window as administrator: syncline init FOLDER, or syncline join"
Page license
Page instfiles
UninstPage uninstConfirm
UninstPage instfiles

!macro Service COMMAND
  ClearErrors
  ExecWait '"$INSTDIR\bin\synclined.exe" service ${COMMAND}' $0
  ${If} ${Errors}
  ${OrIf} $0 != 0
    Abort "Failed. To see why, run: synclined service ${COMMAND}"
  ${EndIf}
!macroend

; A loaded program can be renamed, but neither overwritten nor deleted. A command such as
; `syncline events` may still run, and the Event Log loads synclined.exe for the text of our events.
; The restart deletes only the new name, and so spares a program that is installed meanwhile.
!macro RemoveProgram NAME
  GetTempFileName $0 "$INSTDIR\bin"
  Delete $0
  Rename "$INSTDIR\bin\${NAME}" $0
  Delete /REBOOTOK $0
!macroend

!macro RemovePrograms
  !insertmacro RemoveProgram syncline.exe
  !insertmacro RemoveProgram synclined.exe
!macroend

; SIGN is + or -. NSIS cannot hold a long PATH, and writing back a part would damage the machine.
!macro ChangePath SIGN
  ReadRegStr $0 HKLM "${ENVIRONMENT_KEY}" Path
  StrLen $1 "$0;$INSTDIR\bin;;;"
  IntOp $1 $1 + 1
  ${If} $0 != ""
  ${AndIf} $1 < ${NSIS_MAX_STRLEN}
    ${WordAdd} $0 ";" "${SIGN}$INSTDIR\bin" $0
    WriteRegExpandStr HKLM "${ENVIRONMENT_KEY}" Path $0
    SendMessage ${HWND_BROADCAST} ${WM_SETTINGCHANGE} 0 "STR:Environment" /TIMEOUT=1000
  ${Else}
    DetailPrint "PATH is too long to be changed here. The programs are in $INSTDIR\bin."
  ${EndIf}
!macroend

Section
  StrCpy $INSTDIR "$PROGRAMFILES64\Syncline" ; whatever /D says
  ${If} ${FileExists} "$INSTDIR\bin\synclined.exe"
    !insertmacro Service stop
    !insertmacro RemovePrograms
  ${Else}
    ExecWait '${FIREWALL} add rule name=Syncline dir=in action=allow protocol=udp \
      program="$INSTDIR\bin\synclined.exe"'
  ${EndIf}
  SetOutPath $INSTDIR
  File /r "${TREE}/*"
  WriteUninstaller "$INSTDIR\uninstall.exe"
  WriteRegStr HKLM "${UNINSTALL_KEY}" DisplayName Syncline
  WriteRegStr HKLM "${UNINSTALL_KEY}" DisplayVersion "${VERSION}"
  WriteRegStr HKLM "${UNINSTALL_KEY}" UninstallString '"$INSTDIR\uninstall.exe"'
  !insertmacro ChangePath +
  !insertmacro Service install
  ReadRegDWORD $0 HKLM "${SERVICE_KEY}" Start
  ${If} $0 == ${START_AT_BOOT}
    !insertmacro Service start
  ${EndIf}
SectionEnd

; The home and the synced folders stay.
Section Uninstall
  !insertmacro Service remove
  ExecWait '${FIREWALL} delete rule name=Syncline'
  !insertmacro ChangePath -
  DeleteRegKey HKLM "${UNINSTALL_KEY}"
  !insertmacro RemovePrograms
  Delete "$INSTDIR\uninstall.exe"
  RMDir /r "$INSTDIR\doc"
  RMDir /REBOOTOK "$INSTDIR\bin"
  RMDir /REBOOTOK $INSTDIR
SectionEnd
