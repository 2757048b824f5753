<%@ WebHandler Language="C#" Class="Upload" %>
// An upload handler for ASP.NET on the .NET Framework that answers when every server has the file.
// See README.md beside this file.
using System;
using System.Diagnostics;
using System.IO;
using System.Net;
using System.Text.RegularExpressions;
using System.Web;

public class Upload : IHttpHandler
{
    const int TimeoutMs = 2000;
    static readonly string Folder =
        Environment.GetEnvironmentVariable("UPLOAD_FOLDER") ?? @"C:\inetpub\uploads";
    static readonly string Node =
        Environment.GetEnvironmentVariable("SYNCLINE_URL") ?? "http://127.0.0.1:7441";

    public bool IsReusable { get { return true; } }

    public void ProcessRequest(HttpContext context)
    {
        HttpPostedFile file = context.Request.Files["file"];
        // IIS would execute an uploaded .aspx file or web.config, on every server.
        Match type = Regex.Match(file == null ? "" : file.FileName.ToLowerInvariant(),
                                 @"\.(jpe?g|png|gif|pdf)\z");
        if (!type.Success)
        {
            context.Response.StatusCode = 400;
            return;
        }
        string name = Guid.NewGuid().ToString("N") + type.Value;
        file.SaveAs(Path.Combine(Folder, name));
        context.Response.StatusCode = WaitForAll(name);
        context.Response.Write(name);
    }

    // Returns 201: everywhere; 202: stored here and on its way; 500: not in the folder.
    static int WaitForAll(string path)
    {
        WebRequest request = WebRequest.Create(Node + "/v1/wait");
        request.Method = "POST";
        request.ContentType = "application/json";
        request.Proxy = null;
        request.Timeout = TimeoutMs + 1000;
        try
        {
            using (var body = new StreamWriter(request.GetRequestStream()))
                body.Write("{{\"path\": {0}, \"nodes\": \"all\", \"timeout_ms\": {1}}}",
                           HttpUtility.JavaScriptStringEncode(path, true), TimeoutMs);
            using (request.GetResponse()) return 201;
        }
        catch (WebException error)
        {
            Trace.TraceWarning("upload {0}: syncline: {1}", path, error.Message);
            using (var answer = error.Response as HttpWebResponse)
                return answer != null && answer.StatusCode == HttpStatusCode.NotFound ? 500 : 202;
        }
    }
}
